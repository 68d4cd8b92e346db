package sentinel

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/logs"
	"sigrun/internal/sentinel/wire"
)

// Mode is the kind of a failover.
type Mode uint8

// The modes.
const (
	automatic   Mode = iota // the primary is objectively down
	Planned                 // an operator's: with votes and a handover, as far as they can be had
	Coordinated             // an operator's: with votes and a handover, or not at all
	Forced                  // an operator's: without a handover, so recent writes may be lost
)

const (
	// stragglerWait is how long a failover waits for an answer that it can do without.
	stragglerWait = time.Second
	// maxHandover bounds the pause of a coordinated failover. If the leader dies, nobody
	// else ends it.
	maxHandover = 10 * time.Second
)

// failover is one attempt of this Sentinel to replace a primary.
type failover struct {
	c     *core
	g     *Group
	mode  Mode
	epoch int64

	stage      stage
	stageSince time.Duration
	voted      bool // the own vote is on disk

	chosen   *server
	handover bool          // the old primary hands its role over with FAILOVER
	pause    time.Duration // that it was asked for; 0 until then
	recalled bool
	reconfs  map[*server]reconf
}

// reconf is how far a replica has come in following the chosen one.
type reconf struct {
	flag   string // "" until it has been told
	sentAt time.Duration
}

const (
	reconfSent    = "reconf_sent"
	reconfSyncing = "reconf_inprog"
	reconfDone    = "reconf_done"
)

func (f *failover) enter(s stage) {
	f.stage, f.stageSince = s, f.c.now
	f.g.touch()
}

func (f *failover) lasted(d time.Duration) bool { return f.c.reached(f.stageSince + d) }

func (f *failover) timeout() time.Duration { return f.g.policy.FailoverTimeout.Duration() }

func (f *failover) electionTimeout() time.Duration {
	return min(f.c.periods.Election.Duration(), f.timeout())
}

// pausing reports whether the old primary holds writes back for this failover, which may be nil.
func (f *failover) pausing() bool { return f != nil && f.stage == awaitingPromotion && f.handover }

func (f *failover) abort(reason string) {
	f.g.primary.warn("-failover-abort-" + reason)
	f.recall()
	f.g.failover = nil
}

// recall ends the pause of a handover, and undoes the handover unless it is complete.
func (f *failover) recall() {
	if f.pausing() && !f.recalled {
		f.recalled = true
		f.g.primary.order([]string{"FAILOVER", "ABORT"}, []string{"CLIENT", "UNPAUSE"})
	}
}

func (f *failover) crashAt(point CrashPoints) {
	if f.c.crashes&point != 0 {
		f.c.logf(logs.Warning, "Sentinel CRASH because of SENTINEL simulate-failure")
		f.c.do(Crash{})
	}
}

func (f *failover) lead() {
	f.g.primary.warn("+elected-leader")
	f.crashAt(AfterElection)
	f.enter(selecting)
	f.g.primary.warn("+failover-state-select-slave")
	for _, s := range f.g.servers() {
		s.info.refresh()
	}
}

// choose picks a replica by offsets that were read after the election.
func (f *failover) choose() {
	g := f.g
	unheard := func(s *server) bool { return !s.down() && !(s.info.fresh() && s.connected()) }
	if slices.ContainsFunc(g.servers(), unheard) && !f.lasted(stragglerWait) {
		return
	}
	if f.mode == Planned && f.handover && !g.primary.canHandOver() {
		f.c.logf(logs.Warning, "%s cannot hand its role over, so this failover may lose writes.", g.primary.addr)
		f.handover = false
	}
	if f.mode == Planned && f.handover && !g.primary.cmd.greeted {
		return // until it is back, or gone
	}
	f.chosen = g.bestReplica(func(s *server) bool {
		_, online := s.online()
		return s.info.fresh() && (online || !f.handover)
	})
	switch {
	case f.chosen != nil:
		f.chosen.warn("+selected-slave")
		f.enter(promoting)
		f.chosen.notice("+failover-state-send-slaveof-noone")
	case g.bestReplica(nil) != nil && !f.lasted(f.electionTimeout()): // it is slow, or still syncing
	default:
		f.abort("no-good-slave")
		f.breakCircle()
	}
}

// breakCircle restores a primary that follows one of its own replicas, if that is no primary either.
func (f *failover) breakCircle() {
	primary := f.g.primary
	followed := f.g.serverAt(primary.info.Follows)
	if primary.info.Role == wire.Replica && followed != nil && followed.follows(primary) {
		f.c.logf(logs.Warning, "%s and %s are replicas of each other. Making %[1]s the primary again.", primary.addr, followed.addr)
		primary.follow(nil)
	}
}

func (f *failover) promote() {
	switch {
	case f.handover && (f.timeout() < time.Second || !f.g.primary.reachable()):
		f.abort("master-timeout")
		return
	case f.handover:
		f.handOver()
	case f.chosen.cmd.greeted:
		f.chosen.follow(nil)
	default:
		if f.lasted(f.timeout()) {
			f.abort("slave-timeout")
		}
		return
	}
	f.enter(awaitingPromotion)
	f.chosen.notice("+failover-state-wait-promotion")
}

// handOver has the primary pause writes and swap roles with the chosen replica. The pause
// outlasts the swap, so that clients get no error before a Sentinel can name the new primary.
func (f *failover) handOver() {
	primary := f.g.primary
	f.pause = min(f.timeout(), maxHandover)
	to, _ := f.chosen.online()
	millis := itoa(f.pause.Milliseconds())
	primary.cmd.transact(func(r Reply) {
		switch {
		case f.g.failover != f || !f.pausing():
		case f.mode == Planned && forbids(r):
			f.c.logf(logs.Warning, "%s does not allow FAILOVER or CLIENT PAUSE, so this failover may lose writes: %s", primary.addr, r.Text)
			f.handover = false
			f.enter(promoting)
		case len(r.Elems) != 2 || r.Elems[1].Failed:
			if len(r.Elems) == 2 {
				r = r.Elems[1]
			}
			f.c.logf(logs.Warning, "%s refused to hand over to %s: %s", primary.addr, to, r.Text)
			f.abort("no-good-slave")
		}
	}, []string{"CLIENT", "PAUSE", millis, "WRITE"}, []string{"FAILOVER", "TO", to.Host, itoa(to.Port), "TIMEOUT", millis})
}

// forbids reports whether an error comes from the server's configuration. Others, such as
// BUSY, will pass.
func forbids(r Reply) bool {
	return r.Failed && (strings.HasPrefix(r.Text, "NOPERM") || strings.HasPrefix(r.Text, "ERR unknown"))
}

func (f *failover) awaitPromotion() {
	primary := f.g.primary
	handedOver := primary.follows(f.chosen) && !primary.info.FailingOver()
	switch {
	case f.chosen.says(wire.Primary) && (!f.handover || handedOver || primary.down()):
		f.announce()
	case f.handover && !f.recalled:
		if f.lasted(f.pause) {
			f.recall()
			f.enter(awaitingPromotion) // it may have succeeded at the last moment
		}
	case f.lasted(f.timeout()), f.recalled && (primary.says(wire.Primary) || primary.down()):
		f.abort("slave-timeout")
	}
}

// announce is the point of no return: from here on, hellos and clients get the new address.
func (f *failover) announce() {
	g := f.g
	g.configEpoch, f.reconfs = f.epoch, map[*server]reconf{}
	g.changed()
	f.enter(reconfiguring)
	f.chosen.warn("+promoted-slave")
	f.crashAt(AfterPromotion)
	g.primary.warn("+failover-state-reconf-slaves")
	g.reconfigureClients("leader", g.primary.addr, f.chosen.addr)
	for _, p := range g.peers {
		p.helloAt = never
	}
	for _, s := range g.servers() {
		if s.helloAt = never; f.handover && s.essential() {
			s.order(append(announceRole(), []string{"CLIENT", "UNPAUSE"})...)
		}
	}
}

// reconfigure points the other replicas to the chosen one, parallel-syncs at a time.
func (f *failover) reconfigure() {
	g := f.g
	var left []*server
	busy := int64(0)
	for _, s := range g.replicas {
		if s == f.chosen || s.down() || f.observe(s) == reconfDone {
			continue
		}
		if left = append(left, s); f.reconfs[s].flag != "" {
			busy++
		}
	}
	late := len(left) > 0 && f.lasted(f.timeout())
	if late {
		g.primary.warn("+failover-end-for-timeout")
	}
	for _, s := range left {
		switch {
		case f.reconfs[s].flag != "" || !s.reachable() || !s.identified(f.chosen) || f.chosen.down():
		case late:
			s.follow(f.chosen)
			s.notice("+slave-reconf-sent-be")
		case busy < g.policy.ParallelSyncs:
			busy++
			f.reconfs[s] = reconf{reconfSent, f.c.now}
			s.follow(f.chosen)
			s.notice("+slave-reconf-sent")
		}
	}
	if len(left) == 0 || late || f.chosen.down() { // then the next failover must not wait for this one
		if g.odownSince != never {
			g.primary.warn("-odown")
		}
		g.primary.warn("+failover-end")
		g.switchTo(f.chosen, f.chosen.addr)
	}
}

// observe updates a replica's reconf from its INFO, and returns the flag.
func (f *failover) observe(s *server) string {
	r := f.reconfs[s]
	if r.flag == reconfSent && s.info.fresh() && s.follows(f.chosen) {
		r.flag = reconfSyncing
		s.notice("+slave-reconf-inprog")
	}
	switch {
	case r.flag == reconfSyncing && s.info.LinkUp:
		r.flag = reconfDone
		s.notice("+slave-reconf-done")
	case r.flag == reconfSent && f.c.reached(r.sentAt+f.c.periods.Reconf.Duration()):
		r.flag = reconfDone
		s.notice("-slave-reconf-sent-timeout")
	}
	f.reconfs[s] = r
	return r.flag
}
