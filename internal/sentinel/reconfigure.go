package sentinel

import "time"

// reconf is how far a replica has come in following the new primary.
type reconf struct {
	state  reconfState
	sentAt time.Duration
}

// reconfState is spelled as the flag that clients see.
type reconfState string

const (
	reconfWaiting reconfState = ""
	reconfSent    reconfState = "reconf_sent"   // SLAVEOF has been sent
	reconfSyncing reconfState = "reconf_inprog" // the replica's INFO names the new primary
	reconfDone    reconfState = "reconf_done"   // the replica's link is up, or it ignored SLAVEOF for too long
)

// reconfigureReplicas points the other replicas to the new primary, in the reconfiguring stage. A replica may be unable
// to serve reads while it syncs, so only parallel-syncs of them do so at a time. After failover-timeout, all remaining
// ones are told at once.
func (f *failover) reconfigureReplicas() {
	g := f.group
	unfinished, syncing := f.unfinishedReplicas()
	timedOut := len(unfinished) > 0 && f.stageLasted(f.timeout())
	if timedOut {
		g.primary.warn("+failover-end-for-timeout")
	}

	for _, s := range unfinished {
		canFollow := s.reachable() && s.distinctFrom(f.chosen) && !f.chosen.down()
		switch {
		case f.reconfs[s].state != reconfWaiting || !canFollow:
		case timedOut:
			s.follow(f.chosen)
			s.notice("+slave-reconf-sent-be") // "best effort"
		case syncing < g.policy.ParallelSyncs:
			syncing++
			f.reconfs[s] = reconf{reconfSent, f.core.now}
			s.follow(f.chosen)
			s.notice("+slave-reconf-sent")
		}
	}

	// If the new primary is down already, the next failover must not wait for this one.
	if len(unfinished) == 0 || timedOut || f.chosen.down() {
		if g.odown() {
			g.primary.warn("-odown")
		}
		g.primary.warn("+failover-end")
		g.switchTo(f.chosen, f.chosen.addr)
	}
}

// unfinishedReplicas returns the replicas that the failover still waits for, and how many of them have been sent
// SLAVEOF. A replica that is down is left to server.repair.
func (f *failover) unfinishedReplicas() (unfinished []*server, syncing int64) {
	for _, s := range f.group.replicas {
		if s == f.chosen || s.down() {
			continue
		}
		f.updateReconf(s)
		switch f.reconfs[s].state {
		case reconfWaiting:
			unfinished = append(unfinished, s)
		case reconfSent, reconfSyncing:
			unfinished = append(unfinished, s)
			syncing++
		}
	}
	return unfinished, syncing
}

// updateReconf reads a replica's progress from its INFO.
func (f *failover) updateReconf(s *server) {
	r := f.reconfs[s]
	if r.state == reconfSent && s.info.fresh() && s.follows(f.chosen) {
		r.state = reconfSyncing
		s.notice("+slave-reconf-inprog")
	}
	switch {
	case r.state == reconfSyncing && s.info.LinkUp:
		r.state = reconfDone
		s.notice("+slave-reconf-done")
	case r.state == reconfSent && f.core.reached(r.sentAt+f.core.periods.Reconf.Duration()):
		r.state = reconfDone
		s.notice("-slave-reconf-sent-timeout")
	}
	f.reconfs[s] = r
}
