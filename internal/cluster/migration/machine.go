package migration

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/sys/logs"
)

// Kind says what the driver has to do.
type Kind int

// The kinds of actions.
const (
	// Dial connects to the target. The driver reports Connected or Fail.
	Dial Kind = iota
	// Send sends Command to the other side, behind all writes so far.
	Send
	// Snapshot queues a snapshot of the slots' keys, then all later writes. The driver calls SnapshotBegan, or does
	// nothing if it cannot start a snapshot now.
	Snapshot
	// Reserve reserves an epoch for claiming the slots, and announces it to the cluster.
	Reserve
	// AwaitReplicas asks the driver to call Machine.Replicated once the replicas and the AOF have all writes so far and
	// Reserve has completed.
	AwaitReplicas
	// Grant offers the slots on the bus, durably. They take no writes until that is settled.
	Grant
	// Claim takes the slots over. SetView tells the result.
	Claim
	// Close ends the connection, and takes back a Reserve or Grant.
	Close
	// Propagate puts Command into the replication stream.
	Propagate
)

// Action is one thing to do for a job.
type Action struct {
	Kind    Kind
	Job     *Job
	Command []string
}

// Conditions are the time, the settings and the state of the server.
type Conditions struct {
	Now             time.Duration // monotonic
	Timeout         time.Duration // repl-timeout
	HandoverTimeout time.Duration // cluster-manual-failover-timeout
	NodeTimeout     time.Duration // cluster-node-timeout
	MaxBacklog      int64         // largest backlog in bytes at which an export pauses writes; negative for any
	MaxJobs         int           // finished jobs are forgotten beyond this number
	DirtySlotTTL    int64         // cluster-dirty-slot-ttl, in seconds
	Auth            []string      // the arguments of AUTH, if any
	Loading         bool
	WritesHeld      bool // a failover or a shutdown is under way
	Closed          bool // the driver is ending, and opens or uses no more connections

	PreventPause, PreventFailover bool // DEBUG SLOTMIGRATION
}

// Machine is the migrations of one node. Before each event the driver updates the Conditions.
// Afterwards its Stepper takes all actions. No write may run in between. The first event is SetView.
type Machine struct {
	Conditions
	Logf logs.Func
	// Reachable and Reserving call the cluster.Machine methods of the same names. They must be safe for concurrent use
	// if the driver polls a ReplicaWait outside a step.
	Reachable func(id string) bool
	Reserving func(slots *hashslot.SlotSet) bool

	view    *topology.View
	jobs    []*Job // oldest first
	actions []Action
	broken  string // an invariant that an event has broken, for Verify
}

// Next takes the next action. Performing it may cause further events.
func (m *Machine) Next() (a Action, ok bool) {
	if len(m.actions) == 0 {
		if invariant.Enabled {
			m.Verify()
		}
		return a, false
	}
	a = m.actions[0]
	m.actions = m.actions[1:]
	return a, true
}

// Jobs returns the jobs, oldest first. The slice is valid until the next event.
func (m *Machine) Jobs() []*Job { return m.jobs }

// Slots returns the slots of the unfinished jobs that match.
func (m *Machine) Slots(match func(j *Job) bool) *hashslot.SlotSet {
	set := new(hashslot.SlotSet)
	for _, j := range m.jobs {
		if !j.Finished() && match(j) {
			set = set.Union(j.Slots)
		}
	}
	return set
}

// Exported matches the jobs whose slots are leaving.
func Exported(j *Job) bool { return j.Export }

// Hidden matches the jobs whose keys no client may see.
func Hidden(j *Job) bool { return !j.Export }

// Paused matches the jobs whose slots take no writes.
func Paused(j *Job) bool {
	return j.Export && (j.State == FailoverPaused || j.State == FailoverGranted)
}

// SetView reports the present owners of the slots, and this node's role.
func (m *Machine) SetView(v *topology.View) {
	promoted := m.view != nil && m.view.Myself.Replica && !v.Myself.Replica
	m.view = v
	for _, j := range m.jobs {
		switch {
		case j.Finished():
		case j.Export:
			source{m, j}.checkOwner()
		default:
			target{m, j}.checkOwner(promoted)
		}
	}
}

// ackPeriod is how often each side shows that it is alive.
const ackPeriod = time.Second

// Tick reports that time has passed. Call it ten times a second while a job is unfinished.
func (m *Machine) Tick() {
	for _, j := range m.jobs {
		switch {
		case j.Finished():
			continue
		case m.timedOut(j):
			m.Fail(j, "Timed out after too long with no interaction")
		case j.Export:
			source{m, j}.proceed()
		default:
			target{m, j}.proceed()
		}
		m.ackIfDue(j)
	}
	m.forgetOldJobs()
}

// timedOut reports whether the other side has been silent for too long. After the grant, only the
// bus decides how the job ends.
func (m *Machine) timedOut(j *Job) bool {
	return j.Running() && j.State != FailoverGranted && m.Now-j.heardAt > m.Timeout
}

func (m *Machine) ackIfDue(j *Job) {
	sendsAcks := j.Running() && !slices.Contains(silentStates, j.State)
	if sendsAcks && m.Now-j.ackSentAt >= ackPeriod {
		j.ackSentAt = m.Now
		m.send(j, msgAck)
	}
}

// forgetOldJobs drops the oldest finished jobs while there are more than MaxJobs.
func (m *Machine) forgetOldJobs() {
	excess := len(m.jobs) - m.MaxJobs
	m.jobs = slices.DeleteFunc(m.jobs, func(j *Job) bool {
		if !j.Finished() {
			return false
		}
		excess--
		return excess >= 0
	})
}

// silentStates are those in which a job sends no ACK.
var silentStates = []State{Connecting, Authenticating, Establishing, Snapshotting, FailoverGranted, WaitingForAck}

// Heard reports that data has arrived from the other side.
func (m *Machine) Heard(j *Job) { j.heardAt = m.Now }

// Received reports the message CLUSTER SYNCSLOTS word from the other side.
func (m *Machine) Received(j *Job, word string) {
	if !j.Running() {
		return
	}
	m.Heard(j)
	word = strings.ToUpper(word)
	switch {
	case word == "CAPA": // no capabilities are defined yet
	case word == msgAck:
		j.Acked = m.Now
		if j.State == WaitingForAck {
			m.enter(j, ReceivingSnapshot, 0)
		}
	case !IsMessage(word):
		m.Fail(j, "Unknown SYNCSLOTS subcommand used")
	default:
		if fits := m.receive(j, word); !fits {
			m.Fail(j, "Unexpected state machine transition")
		}
	}
}

// receive handles a message, and reports whether it fits the state of j.
func (m *Machine) receive(j *Job, word string) bool {
	if j.Export {
		return source{m, j}.receive(word)
	}
	return target{m, j}.receive(word)
}

// Disconnected reports that the connection of j is gone.
func (m *Machine) Disconnected(j *Job) {
	other := "source"
	if j.Export {
		other = "target"
	}
	const format = "Connection lost to %s. Check CLUSTER GETSLOTMIGRATIONS on the %[1]s node for more information."
	m.Fail(j, fmt.Sprintf(format, other))
}

// Flushed reports that the keys of these slots are about to be deleted; nil means all.
func (m *Machine) Flushed(slots *hashslot.SlotSet) {
	for _, j := range m.jobs {
		if slots == nil || slots.Overlaps(j.Slots) {
			m.Fail(j, "Data was flushed")
		}
	}
}

// DataReplaced is called when a full sync or a reload has replaced all keys. The caller then calls Track for each
// import recorded in the new data.
func (m *Machine) DataReplaced() {
	m.Flushed(nil)
	m.Untrack("", Failed, "Full resynchronization occurred")
}

// Fail gives up a running job. A grant cannot be taken back, so such an export goes on.
func (m *Machine) Fail(j *Job, why string) {
	switch {
	case !j.Running():
	case !j.Export:
		target{m, j}.abandon(why)
	case j.State != FailoverGranted:
		m.finish(j, Failed, why)
	}
}

func (m *Machine) add(j Job) *Job {
	j.Slots = j.Ranges.Set()
	j.Created = m.Now
	j.Updated = m.Now
	j.Acked = m.Now
	j.heardAt = m.Now
	j.ackSentAt = m.Now
	m.jobs = append(m.jobs, &j)
	return &j
}

func (m *Machine) do(kind Kind, j *Job, command ...string) {
	m.expect(kind != Grant || Paused(j), "a grant while the slots take writes")
	m.expect(kind != Claim || j.State == FailoverGranted, "a claim without a grant")
	m.actions = append(m.actions, Action{kind, j, command})
}

func (m *Machine) send(j *Job, word string) { m.do(Send, j, message(word)...) }

// enter moves j to a state that may last for limit, or for any time if that is 0.
func (m *Machine) enter(j *Job, state State, limit time.Duration) {
	m.expect(mayEnter(j, state), "a job has entered a state out of order")
	m.Logf(logs.Notice, "Slot migration %s state transition: %s -> %s", j, j.State, state)
	j.State = state
	j.Updated = m.Now
	j.deadline = 0
	if limit > 0 {
		j.deadline = m.Now + limit
	}
}

func (m *Machine) overdue(j *Job) bool { return j.deadline != 0 && m.Now >= j.deadline }

func (m *Machine) finish(j *Job, state State, why string) {
	m.enter(j, state, 0)
	m.do(Close, j)
	j.Message = why
	j.Backlog = 0

	level := logs.Warning
	if why == "" {
		level = logs.Notice
		why = "none"
	}
	m.Logf(level, "Slot migration %s finished. State: %s, Message: %s", j, state, why)
}

// owns reports whether the node with this ID owns all the slots.
func (m *Machine) owns(id string, slots *hashslot.SlotSet) bool {
	n := m.view.Nodes[id]
	return n != nil && slots.Without(&n.Slots).Empty()
}
