package sentinel

import (
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

const (
	// maxHandover bounds the pause of a handover. If the leader dies, nobody else ends it.
	maxHandover = 10 * time.Second
	// ackPeriod is how often a replica tells its primary how far it has come.
	ackPeriod = time.Second
)

// patience is how long a Planned failover waits for each step of the primary.
func (c *core) patience() time.Duration { return c.settings.HandoverTimeout.Duration() }

// prepareHandover makes sure that the servers can hear this Sentinel. One whose writes somebody has
// paused already holds back a hello, and with it all later commands on that link.
func (f *failover) prepareHandover() {
	f.handover = handover{wanted: true, limit: min(f.timeout(), maxHandover), deadline: f.c.now + f.c.patience()}
	for _, s := range f.g.servers() {
		if len(s.cmd.pending) > 0 {
			s.cmd.close()
		}
	}
	f.g.primary.info.refresh()
}

// abandonHandover lets the failover go on without the primary. A pause stays on meanwhile, so that
// no more writes get lost.
func (f *failover) abandonHandover(reason string) {
	f.c.logf(logs.Warning, "Going on without a handover from %s, so this failover may lose writes: %s",
		f.g.primary.addr, reason)
	f.handover.wanted = false
	if f.stage == awaitingPromotion {
		f.enter(promoting)
	}
	f.g.touch()
}

// obstacle returns why the primary cannot hand over now, or "". lasting says that it is no use to wait.
func (f *failover) obstacle() (reason string, lasting bool) {
	primary := f.g.primary
	switch {
	case primary.down():
		return "it is down", true
	case !primary.says(wire.Primary):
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

// chooseForHandover returns the replica to promote, or nil if there is none yet. It gives the
// handover up if that cannot be had in time, and then a Coordinated failover ends.
func (f *failover) chooseForHandover() *server {
	g := f.g
	if successor := g.bestReplica((*server).swappedRoles); successor != nil {
		f.handover.wanted = false // another Sentinel has been quicker
		return successor
	}
	reason, lasting := f.obstacle()
	overdue := f.mode == Planned && f.c.reached(f.handover.deadline)
	switch {
	case reason == "":
		return f.chooseOnline(overdue)
	case f.mode == Planned && (lasting || overdue):
		f.abandonHandover(reason)
	case f.mode == Coordinated && (lasting || f.lasted(f.electionTimeout())):
		f.c.logf(logs.Warning, "%s cannot hand its role over: %s", g.primary.addr, reason)
		f.abort("master-timeout")
	}
	return nil
}

// chooseOnline returns the best replica that the primary streams to. If there is none and the
// handover is overdue, another will do. But a working primary is not replaced by one that has yet
// to get its data.
func (f *failover) chooseOnline(overdue bool) *server {
	g := f.g
	best := g.bestReplica(func(s *server) bool {
		_, online := s.online()
		return online && s.info.fresh()
	})
	if best != nil || !overdue {
		return best
	}
	best = g.bestReplica(func(s *server) bool {
		empty := s.info.Loading || s.info.Keys == 0 && g.primary.info.Keys > 0
		return !empty && s.info.fresh()
	})
	if best != nil {
		f.abandonHandover("no replica is connected to it")
	}
	return best
}

// handOver has the primary pause writes and swap roles with the chosen replica. The pause
// outlasts the swap, so that clients get no error before a Sentinel can name the new primary.
func (f *failover) handOver() {
	to, _ := f.chosen.online()
	millis := itoa(f.handover.limit.Milliseconds())
	if f.mode == Planned {
		f.chosen.cmd.send(nil, "CLIENT", "UNPAUSE") // a paused replica would never catch up
	}
	f.handover.paused = true
	f.handover.deadline = f.c.now + f.c.patience()
	f.g.primary.cmd.transact(f.onHandoverReply,
		[]string{"CLIENT", "PAUSE", millis, "WRITE"},
		[]string{"FAILOVER", "TO", to.Host, itoa(to.Port), "TIMEOUT", millis})
}

func (f *failover) onHandoverReply(r Reply) {
	h := &f.handover
	if f.g.failover != f || f.stage != awaitingPromotion || !h.wanted {
		return
	}
	executed := len(r.Elems) == 2
	if executed && !r.Elems[1].Failed {
		h.accepted = true
		f.putOffDeadline()
		f.g.primary.info.refresh()
		return
	}
	if executed {
		r = r.Elems[1]
	}
	h.paused = h.paused && executed
	h.refusal = "it answers " + r.Text
	f.chosen = nil
	f.startSelection() // the reason may be a handover to another replica
}

// putOffDeadline follows each sign that the handover moves.
func (f *failover) putOffDeadline() {
	f.handover.offset = f.chosen.info.Applied
	f.handover.deadline = f.c.now + f.c.patience() + ackPeriod
}

// awaitHandover reports whether the chosen replica has taken over.
func (f *failover) awaitHandover() (done bool) {
	primary := f.g.primary
	swapped := primary.follows(f.chosen) && !primary.info.FailingOver()
	switch {
	case f.chosen.says(wire.Primary) && (swapped || primary.down()):
		return true
	case f.mode == Planned:
		f.abandonIfStalled()
	case f.handover.paused:
		if f.lasted(f.handover.limit) {
			f.resume()
			f.enter(awaitingPromotion) // it may have succeeded at the last moment
		}
	case f.lasted(f.timeout()), primary.says(wire.Primary), primary.down():
		f.abort("slave-timeout")
	}
	return false
}

func (f *failover) abandonIfStalled() {
	h, primary := &f.handover, f.g.primary
	if h.accepted && f.chosen.info.Applied > h.offset {
		f.putOffDeadline()
	}
	switch {
	case h.accepted && primary.says(wire.Primary) && !primary.info.FailingOver():
		f.abandonHandover("its FAILOVER has failed")
	case f.c.reached(h.deadline), f.lasted(h.limit):
		f.abandonHandover("it takes too long")
	}
}

// finishHandover sends the clients of both servers to the Sentinels, and ends the pause.
func (f *failover) finishHandover() {
	if !f.handover.wanted {
		f.resume(f.g.primary.roleCommands(f.chosen)...)
		return
	}
	f.handover.paused = false
	for _, s := range []*server{f.chosen, f.g.primary} {
		s.order(append(announceRole(), []string{"CLIENT", "UNPAUSE"})...)
	}
}
