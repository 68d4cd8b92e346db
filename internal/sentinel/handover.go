package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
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
// If a step fails, the failover is aborted and the primary stays, because it may have writes that no replica has. There
// is one exception: a Planned failover goes on with SLAVEOF NO ONE if the primary is unable to take part at all.

// The bounds of the pause of a handover.
const (
	minPause = 1500 * time.Millisecond // Valkey's replicas tell only once a second how far they have come
	maxPause = 10 * time.Second
)

// handover is the old primary's part in a failover.
type handover struct {
	wanted   bool   // the failover intends to use the primary's FAILOVER command
	paused   bool   // the primary has been told to pause, and not yet to resume
	accepted bool   // the primary has accepted FAILOVER
	refusal  string // why the primary refused FAILOVER, or ""

	deadline time.Duration // when a Planned failover stops waiting for a primary that is unable to start
}

// pauseLimit is how long a handover may hold writes back. The primary gets this limit, so it also holds if the leader
// dies. It stays below down-after-milliseconds, because a Sentinel of Valkey or Redis takes a paused server for down.
func pauseLimit(p conf.Policy) time.Duration {
	limit := min(p.DownAfter.Duration()/2, p.FailoverTimeout.Duration(), maxPause)
	return max(limit, minPause)
}

// handoverTimeout is how long a Planned failover waits for an answer of the primary.
func (c *core) handoverTimeout() time.Duration { return c.settings.HandoverTimeout.Duration() }

// mayPause reports whether the old primary holds writes back for this failover, or is about to. f may be nil.
func (f *failover) mayPause() bool {
	return f != nil && f.stage < reconfiguring && (f.handover.wanted || f.handover.paused)
}

// prepareHandover plans a handover, and requests a fresh INFO to see whether the primary can take part.
func (f *failover) prepareHandover() {
	f.handover = handover{wanted: true, deadline: f.core.now + f.core.handoverTimeout()}
	f.group.primary.info.invalidate()
}

// abandonHandover lets the failover go on without the primary. A pause stays on meanwhile, so that no more writes
// get lost.
func (f *failover) abandonHandover(reason string) {
	f.core.logf(logs.Warning, "Continuing without a handover from %s, so this failover may lose writes: %s",
		f.group.primary.addr, reason)
	f.handover.wanted = false
	if f.stage == awaitingPromotion {
		f.enter(promoting)
	}
	f.group.wake()
}

// primaryIsSilent reports whether the old primary has not answered PING for handover-timeout, or is down.
func (f *failover) primaryIsSilent() bool {
	primary := f.group.primary
	return primary.down() || primary.cmd.silentFor(f.core.handoverTimeout())
}

// blockedReason is a reason why a handover cannot start now. The zero value stands for none.
type blockedReason struct {
	reason    string
	permanent bool // waiting does not help
	unable    bool // the primary cannot take part in any handover, whatever its replicas do
}

func (f *failover) handoverBlockedReason() blockedReason {
	h, primary := &f.handover, f.group.primary
	switch {
	case f.primaryIsSilent():
		return blockedReason{reason: "it does not answer", permanent: primary.down(), unable: true}
	case primary.info.fresh() && primary.info.FailingOver():
		return blockedReason{reason: "it is busy with another FAILOVER"}
	case !primary.reports(wire.Primary):
		return blockedReason{reason: "it does not answer as a primary", unable: true}
	case primary.info.Loading:
		return blockedReason{reason: "it is loading", unable: true}
	case primary.info.FailoverState == "":
		return blockedReason{reason: "it has no FAILOVER command", permanent: true, unable: true}
	case h.refusal != "": // a paused primary has run the transaction, and rejected only the chosen replica
		return blockedReason{reason: h.refusal, permanent: true, unable: !h.paused}
	}
	return blockedReason{}
}

// selectForHandover returns the replica to promote, or nil if there is none yet. If a handover is not possible in time,
// it abandons the handover or aborts the failover.
func (f *failover) selectForHandover() *server {
	g, h := f.group, &f.handover
	if successor := g.bestReplica((*server).swappedRoles); successor != nil {
		h.wanted = false // another Sentinel has been quicker
		return successor
	}

	o := f.handoverBlockedReason()
	if !o.unable {
		h.deadline = f.core.now + f.core.handoverTimeout()
	}
	switch {
	case o.reason == "":
		return g.bestReplica(func(s *server) bool {
			_, online := s.onlineAddr()
			return online && s.info.fresh()
		})
	case f.mode == Planned && o.unable:
		if o.permanent || f.core.reached(h.deadline) {
			f.abandonHandover(o.reason)
		}
	case o.permanent || f.stageLasted(f.electionTimeout()):
		f.core.logf(logs.Warning, "%s cannot hand its role over: %s", g.primary.addr, o.reason)
		f.abort("master-timeout")
	}
	return nil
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
	millis := itoa(pauseLimit(f.group.policy).Milliseconds())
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
		r = r.Elems[1] // the reply to FAILOVER
	} else {
		h.paused = false
	}
	if executed && r.Err == nil {
		h.accepted = true
		f.group.primary.info.invalidate()
		return
	}

	h.refusal = "it answers " + replyText(r)
	f.chosen = nil
	f.startSelection() // the reason may be a handover to another replica
}

// awaitHandover announces the chosen replica once it has taken over, or gives up.
func (f *failover) awaitHandover() {
	h, primary := &f.handover, f.group.primary
	primaryFollows := primary.follows(f.chosen) && !primary.info.FailingOver()
	primaryStays := primary.reports(wire.Primary) && !primary.info.FailingOver()
	switch {
	case f.chosen.reports(wire.Primary) && (primaryFollows || primary.down()):
		f.announce()
	case f.mode == Planned && f.primaryIsSilent():
		f.abandonHandover("it does not answer")
	case h.paused:
		if h.accepted && primaryStays || f.stageLasted(pauseLimit(f.group.policy)) {
			f.resumePrimary()
			f.enter(awaitingPromotion) // the next INFO may show that the handover succeeded after all
		}
	case primaryStays, primary.down(), f.stageLasted(max(f.timeout(), stragglerWait)):
		f.core.logf(logs.Warning, "%s has not taken over from %s, so nothing changes. "+
			"SENTINEL FAILOVER %s FORCE promotes a replica even if it lacks writes.",
			f.chosen.addr, primary.addr, f.group.name)
		f.abort("slave-timeout")
	}
}

// abortStuckHandover gives the primary its role back if it has stepped down, and no replica has taken over. The timeout
// of FAILOVER does not cover that state, so only the leader would end it, and the leader may be gone.
func (s *server) abortStuckHandover() {
	c, g := s.core, s.group
	steppedDown := s.reports(wire.Replica) && s.info.FailingOver()
	if !steppedDown || slices.ContainsFunc(g.replicas, (*server).swappedRoles) {
		return
	}
	if s.steadyFor(s.roleSince) > pauseLimit(g.policy) {
		c.logf(logs.Warning, "No replica has taken over from %s. Aborting its FAILOVER.", s.addr)
		s.repairedAt = c.now
		s.reconfigure([]string{"FAILOVER", "ABORT"})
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
