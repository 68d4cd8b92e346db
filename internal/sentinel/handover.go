package sentinel

import (
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// A handover promotes a replica without losing a write. It needs a working primary, and builds on that server's
// FAILOVER command:
//
//  1. The leader sends the primary CLIENT PAUSE WRITE and FAILOVER TO the chosen replica, in one transaction.
//  2. The primary waits until that replica has all writes, and swaps roles with it.
//  3. The leader sees both new roles in INFO, and announces the new primary.
//  4. It disconnects the clients of both servers, and only then ends the pause. So a waiting writer gets no error, and
//     asks a Sentinel that knows the new primary.
//
// If a step fails, a Coordinated failover is aborted. A Planned one goes on with SLAVEOF NO ONE.

const (
	// maxHandover bounds the pause of a handover. If the leader dies, nobody else ends it.
	maxHandover = 10 * time.Second
	// ackPeriod is how often a replica tells its primary how far it has come.
	ackPeriod = time.Second
)

// handover is the old primary's part in a failover.
type handover struct {
	wanted   bool   // the failover counts on it
	paused   bool   // the primary has been told to pause, and not yet to resume
	accepted bool   // it has started FAILOVER
	refusal  string // why it has not, or ""

	pauseLimit time.Duration
	deadline   time.Duration // when a Planned failover goes on without the handover
	offset     int64         // the chosen replica's, when the deadline was last extended
}

// handoverTimeout is how long a Planned failover waits for each step of the primary.
func (c *core) handoverTimeout() time.Duration { return c.settings.HandoverTimeout.Duration() }

// mayPause reports whether the old primary holds writes back for this failover, or is about to. f may be nil.
func (f *failover) mayPause() bool {
	return f != nil && f.stage < reconfiguring && (f.handover.wanted || f.handover.paused)
}

// prepareHandover makes the failover count on the primary, and asks that server whether it can take part.
func (f *failover) prepareHandover() {
	f.handover = handover{
		wanted:     true,
		pauseLimit: min(f.timeout(), maxHandover),
		deadline:   f.core.now + f.core.handoverTimeout(),
	}
	f.group.primary.info.invalidate()
}

// abandonHandover lets the failover go on without the primary. A pause stays on meanwhile, so that no more writes
// get lost.
func (f *failover) abandonHandover(reason string) {
	f.core.logf(logs.Warning, "Going on without a handover from %s, so this failover may lose writes: %s",
		f.group.primary.addr, reason)
	f.handover.wanted = false
	if f.stage == awaitingPromotion {
		f.enter(promoting)
	}
	f.group.wake()
}

// handoverObstacle returns why the primary cannot hand over now, or "". If it is permanent, waiting does not help.
func (f *failover) handoverObstacle() (reason string, permanent bool) {
	primary := f.group.primary
	switch {
	case primary.down():
		return "it is down", true
	case !primary.reports(wire.Primary):
		return "it does not answer as a primary", false
	case primary.info.FailingOver():
		return "it is busy with another FAILOVER", false
	case primary.info.Loading:
		return "it is loading", false
	case primary.info.FailoverState == "":
		return "it has no FAILOVER command", true
	case f.handover.refusal != "":
		return f.handover.refusal, true
	case f.timeout() < ackPeriod:
		return "failover-timeout is too short", true
	}
	return "", false
}

// selectForHandover returns the replica to promote, or nil if there is none yet. If a handover is not possible in time,
// it abandons the handover or aborts the failover.
func (f *failover) selectForHandover() *server {
	g := f.group
	if successor := g.bestReplica((*server).swappedRoles); successor != nil {
		f.handover.wanted = false // another Sentinel has been quicker
		return successor
	}

	reason, permanent := f.handoverObstacle()
	overdue := f.mode == Planned && f.core.reached(f.handover.deadline)
	switch {
	case reason == "":
		return f.selectOnline(overdue)
	case f.mode == Planned && (permanent || overdue):
		f.abandonHandover(reason)
	case f.mode == Coordinated && (permanent || f.stageLasted(f.electionTimeout())):
		f.core.logf(logs.Warning, "%s cannot hand its role over: %s", g.primary.addr, reason)
		f.abort("master-timeout")
	}
	return nil
}

// selectOnline returns the best replica that the primary streams to. If there is none and the handover is overdue,
// another one will do. But a working primary is never replaced by a replica that has yet to get its data.
func (f *failover) selectOnline(overdue bool) *server {
	g := f.group
	best := g.bestReplica(func(s *server) bool {
		_, online := s.onlineAddr()
		return online && s.info.fresh()
	})
	if best != nil || !overdue {
		return best
	}

	best = g.bestReplica(func(s *server) bool {
		lacksData := s.info.Loading || s.info.Keys == 0 && g.primary.info.Keys > 0
		return !lacksData && s.info.fresh()
	})
	if best != nil {
		f.abandonHandover("no replica is connected to it")
	}
	return best
}

// onlineAddr returns the address under which the primary streams to s. FAILOVER accepts no other.
func (s *server) onlineAddr() (addr wire.Addr, ok bool) {
	for _, listed := range s.group.primary.info.Replicas {
		if listed.Online && s.isAt(listed.Addr) {
			return listed.Addr, true
		}
	}
	return addr, false
}

// startHandover tells the primary to pause writes and to swap roles with the chosen replica.
func (f *failover) startHandover() {
	if f.mode == Planned {
		f.chosen.cmd.send(nil, "CLIENT", "UNPAUSE") // a paused replica would never catch up
	}
	f.handover.paused = true
	f.handover.deadline = f.core.now + f.core.handoverTimeout()

	to, _ := f.chosen.onlineAddr()
	millis := itoa(f.handover.pauseLimit.Milliseconds())
	f.group.primary.cmd.transact(f.onHandoverReply,
		[]string{"CLIENT", "PAUSE", millis, "WRITE"},
		[]string{"FAILOVER", "TO", to.Host, itoa(to.Port), "TIMEOUT", millis})
}

// onHandoverReply gets the replies to both commands of startHandover, or the error that has aborted them.
func (f *failover) onHandoverReply(r resp.Reply) {
	h := &f.handover
	stillAwaited := f.group.failover == f && f.stage == awaitingPromotion && h.wanted
	if !stillAwaited {
		return
	}

	executed := len(r.Elems) == 2
	if executed {
		r = r.Elems[1] // of FAILOVER
	} else {
		h.paused = false
	}
	if executed && r.Err == nil {
		h.accepted = true
		f.extendDeadline()
		f.group.primary.info.invalidate()
		return
	}

	h.refusal = "it answers " + replyText(r)
	f.chosen = nil
	f.startSelection() // the reason may be a handover to another replica
}

// extendDeadline follows each sign that the handover makes progress.
func (f *failover) extendDeadline() {
	f.handover.offset = f.chosen.info.Applied
	f.handover.deadline = f.core.now + f.core.handoverTimeout() + ackPeriod
}

// awaitHandover announces the chosen replica once it has taken over, or gives up.
func (f *failover) awaitHandover() {
	primary := f.group.primary
	primaryFollows := primary.follows(f.chosen) && !primary.info.FailingOver()
	switch {
	case f.chosen.reports(wire.Primary) && (primaryFollows || primary.down()):
		f.announce()
	case f.mode == Planned:
		f.abandonIfStalled()
	case f.handover.paused:
		if f.stageLasted(f.handover.pauseLimit) {
			f.resumePrimary()
			f.enter(awaitingPromotion) // it may have succeeded at the last moment, which the next INFO shows
		}
	case f.stageLasted(f.timeout()), primary.reports(wire.Primary), primary.down():
		f.abort("slave-timeout")
	}
}

func (f *failover) abandonIfStalled() {
	h, primary := &f.handover, f.group.primary
	if h.accepted && f.chosen.info.Applied > h.offset {
		f.extendDeadline()
	}
	switch {
	case h.accepted && primary.reports(wire.Primary) && !primary.info.FailingOver():
		f.abandonHandover("its FAILOVER has failed")
	case f.core.reached(h.deadline), f.stageLasted(h.pauseLimit):
		f.abandonHandover("it takes too long")
	}
}

// finishHandover sends the clients of both servers back to the Sentinels, and ends the pause.
func (f *failover) finishHandover() {
	old := f.group.primary
	if !f.handover.wanted { // so the old primary has not demoted itself
		f.resumePrimary(old.roleCommands(f.chosen)...)
		return
	}
	f.handover.paused = false
	for _, s := range []*server{f.chosen, old} {
		commands := append(commitRoleCommands(), []string{"CLIENT", "UNPAUSE"})
		s.reconfigure(commands...)
	}
}

// resumePrimary stops the FAILOVER that this Sentinel has started on the old primary, runs more commands there, and
// ends the pause. It does nothing unless the primary is paused.
func (f *failover) resumePrimary(more ...[]string) {
	if !f.handover.paused {
		return
	}
	f.handover.paused = false

	var commands [][]string
	if f.handover.refusal == "" {
		commands = append(commands, []string{"FAILOVER", "ABORT"})
	}
	commands = append(commands, more...)
	commands = append(commands, []string{"CLIENT", "UNPAUSE"})
	f.group.primary.reconfigure(commands...)
}
