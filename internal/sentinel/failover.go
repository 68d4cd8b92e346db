package sentinel

import (
	"slices"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

func (f *failover) lead() {
	f.g.primary.warn("+elected-leader")
	f.crashAt(AfterElection)
	f.startSelection()
	f.g.primary.warn("+failover-state-select-slave")
	f.handover.deadline = max(f.handover.deadline, f.c.now+f.c.patience()/2) // a slow election is not its fault
}

// choose picks a replica by offsets that were read after the election.
func (f *failover) choose() {
	g := f.g
	unheard := func(s *server) bool { return !s.down() && !(s.info.fresh() && s.connected()) }
	if slices.ContainsFunc(g.replicas, unheard) && !f.lasted(stragglerWait) {
		return
	}
	if f.handover.wanted {
		f.chosen = f.chooseForHandover()
	} else {
		f.chosen = g.bestReplica(func(s *server) bool { return s.info.fresh() })
	}
	switch {
	case g.failover != f:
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
	case f.handover.wanted:
		f.handOver()
	case f.chosen.cmd.greeted:
		f.chosen.follow(nil)
	default:
		f.waitForChosen()
		return
	}
	f.enter(awaitingPromotion)
	f.chosen.notice("+failover-state-wait-promotion")
}

func (f *failover) awaitPromotion() {
	switch {
	case f.handover.wanted:
		if f.awaitHandover() {
			f.announce()
		}
	case f.chosen.says(wire.Primary):
		f.announce()
	default:
		f.waitForChosen()
	}
}

// waitForChosen gives a slow replica its time. The old primary takes writes again meanwhile.
func (f *failover) waitForChosen() {
	switch {
	case f.lasted(f.timeout()):
		f.abort("slave-timeout")
	case f.handover.paused && f.lasted(stragglerWait):
		f.resume()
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
		s.helloAt = never
	}
	f.finishHandover()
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
		left = append(left, s)
		if f.reconfs[s].flag != "" {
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
