package migration

import (
	"math"
	"strings"
	"time"

	"sigrun/internal/sys/logs"
)

// Export starts to move slots of this node to the node with the ID to. No other job has them.
func (m *Machine) Export(name, to string, ranges Ranges) *Job {
	j := m.add(Job{Name: name, Export: true, Source: m.view.Myself.ID, Target: to, Ranges: ranges, State: Connecting})
	m.do(Dial, j)
	return j
}

// Cancel ends all exports that have not been granted yet.
func (m *Machine) Cancel() {
	for _, j := range m.jobs {
		if j.Export && j.Running() && j.State != FailoverGranted {
			m.finish(j, Cancelled, "")
		}
	}
}

// Connected reports that Dial has succeeded.
func (m *Machine) Connected(j *Job) {
	switch {
	case j.State != Connecting:
	case len(m.Auth) > 0:
		m.do(Send, j, append([]string{"AUTH"}, m.Auth...)...)
		m.enter(j, Authenticating, 0)
	default:
		source{m, j}.establish()
	}
}

// Replied handles a status or error reply from the target. line includes the leading + or -, but not the CRLF.
func (m *Machine) Replied(j *Job, line string) {
	refused := !strings.HasPrefix(line, "+")
	switch {
	case j.State == Authenticating && refused:
		m.Fail(j, "Failed to AUTH to target node: "+line)
	case j.State == Authenticating:
		source{m, j}.establish()
	case j.State != Establishing:
		m.Fail(j, CommandFailed)
	case refused:
		m.Fail(j, "Received error during handshake to target: "+line+"\r\n")
	default:
		m.Heard(j)
		m.send(j, msgAck)
		m.enter(j, WaitingToSnapshot, 0)
		m.do(Snapshot, j)
	}
}

// CommandFailed is the message of a job in which a command got an error reply.
const CommandFailed = "Failed to process command during slot migration. Check logs for more information"

// SnapshotBegan is called when the driver has started the snapshot for a Snapshot action.
func (m *Machine) SnapshotBegan(j *Job) {
	m.enter(j, Snapshotting, 0)
	m.send(j, MsgSnapshotEOF)
}

// SnapshotSent is called when all keys of the snapshot have been sent.
func (m *Machine) SnapshotSent(j *Job) {
	if j.State == Snapshotting {
		m.enter(j, Replicating, 0)
	}
}

// SetBacklog reports how many bytes of writes an export has yet to send.
func (m *Machine) SetBacklog(j *Job, bytes int64) { j.Backlog = bytes }

// source implements the state transitions of an export job.
type source struct {
	m *Machine
	j *Job
}

func (s source) establish() {
	s.m.do(Send, s.j, s.j.Establish()...)
	s.m.enter(s.j, Establishing, 0)
}

// pauseLimit is how long writes wait for each half of the handover.
func (s source) pauseLimit() time.Duration { return 2 * s.m.HandoverTimeout }

// receive handles a message, and reports whether it fits the state.
func (s source) receive(word string) bool {
	m, j := s.m, s.j
	switch {
	case word == msgRequestPause && (j.State == Snapshotting || j.State == Replicating):
		j.lowestBacklog = math.MaxInt64
		m.enter(j, WaitingToPause, 0)
		s.tryPause()
	case word != msgRequestFailover || j.State != FailoverPaused:
		return false
	case m.WritesHeld: // a replica that is about to take over would claim the slots too
		m.Fail(j, "A failover or shutdown began during the handover")
	case s.targetReplaced(): // the target's claim would have a newer epoch and undo its failover
		m.Fail(j, "The target has failed during the handover")
	default:
		m.do(Grant, j)
		m.send(j, msgFailoverGranted)
		m.enter(j, FailoverGranted, s.pauseLimit())
	}
	return true
}

// targetReplaced reports whether a replica of the target has taken over, or may be about to.
func (s source) targetReplaced() bool {
	target := s.m.view.Nodes[s.j.Target]
	if target == nil || target.Replica || !s.m.Reachable(target.ID) {
		return true
	}
	if !target.Slots.Empty() {
		return false
	}
	for _, n := range s.m.view.Nodes {
		servesTargetShard := n.ShardID == target.ShardID && !n.Slots.Empty()
		if servesTargetShard && n != s.m.view.Myself {
			return true
		}
	}
	return false
}

// shrinkTime is how long a backlog gets to shrink by an eighth. If it does not, clients write
// about as fast as the target reads, and only a pause lets the migration end.
const shrinkTime = 500 * time.Millisecond

// tryPause holds the writers back if the target has caught up, or never will.
func (s source) tryPause() {
	m, j := s.m, s.j
	shrunk := j.Backlog < j.lowestBacklog-j.lowestBacklog/8
	if shrunk {
		j.lowestBacklog = j.Backlog
		j.deadline = m.Now + shrinkTime
	}

	caughtUp := m.MaxBacklog < 0 || j.Backlog <= m.MaxBacklog
	due := caughtUp || m.overdue(j)
	if !due || m.PreventPause || m.WritesHeld {
		return
	}
	m.Logf(logs.Notice, "Pausing writes (remaining_repl_size is %d) to allow slot migration %s to finalize failover.",
		j.Backlog, j)
	m.send(j, msgPaused)
	m.enter(j, FailoverPaused, s.pauseLimit())
}

// proceed takes the steps that depend on time.
func (s source) proceed() {
	m, j := s.m, s.j
	switch {
	case j.State == WaitingToSnapshot:
		m.do(Snapshot, j)
	case j.State == WaitingToPause:
		s.tryPause()
	case !m.overdue(j):
	case j.State == FailoverPaused:
		m.Fail(j, "Timed out before streaming completed")
	default:
		m.Logf(logs.Warning, "The target of slot migration %s has not claimed the slots in time. Writes resume here "+
			"once a majority of primaries confirm that there is no claim.", j)
		m.finish(j, Failed, "Unpaused before migration completed (migration may have succeeded with lost writes)")
	}
}

// checkOwner ends the job when the slots have left this node.
func (s source) checkOwner() {
	m, j := s.m, s.j
	switch {
	case m.owns(j.Source, j.Slots):
	case m.owns(j.Target, j.Slots):
		m.finish(j, Success, "")
	default:
		m.finish(j, Failed, "Slots are no longer owned by myself")
	}
}
