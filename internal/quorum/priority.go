package quorum

import "time"

// A leader hands over to a member with a higher priority once that member has been healthy for a while, its probation.
// Elections know nothing of priorities.
//
// Each change of the leader closes all connections, and a member may look healthy as a follower and yet fail as the
// leader. So each such handover doubles the next probation, until the lead has stayed away for a long time.

const (
	// DefaultProbation is the default of Config.Probation.
	DefaultProbation = 10 * time.Second
	// forgetProbations is after how many first probations without the lead a member forgets its handovers: an hour.
	forgetProbations = 360
	// maxApplyPause is how long the keyspace of a healthy member may leave its backlog alone.
	maxApplyPause = time.Second
)

// probation is how long a member has to be healthy before its priority counts. It outlasts leaderships.
type probation struct {
	length time.Duration
	ledAt  time.Duration // this member's last beat as the leader
}

// watchHealth notes at each beat since when each follower has been healthy.
func (t *leadership) watchHealth() {
	n, p := t.n, &t.n.probation
	if n.now-p.ledAt >= forgetProbations*n.cfg.Probation {
		p.length = n.cfg.Probation
	}
	p.ledAt = n.now
	for _, s := range t.followers.statuses() {
		if f := t.followers.of(s.ID); f != nil && !t.isHealthy(s) {
			f.unhealthyAt = n.now
		}
	}
}

// isHealthy reports whether a follower could take over now, and gives INFO nothing to complain about.
func (t *leadership) isHealthy(s MemberStatus) bool {
	applies := t.n.now-t.followers.of(s.ID).appliedAt < maxApplyPause
	return t.isFitSuccessor(s.Member) && s.Up && !s.isImpaired() && applies
}

// provenPriority is the priority of a follower that has passed its probation, or else 0.
func (t *leadership) provenPriority(f *follower) int {
	if t.n.now-f.unhealthyAt < t.n.probation.length {
		return 0
	}
	return f.report.Priority
}

// handOverIfOutranked follows watchHealth. It waits for the healthy member with the highest priority, so that the lead
// does not get there in two steps.
func (t *leadership) handOverIfOutranked() {
	n := t.n
	isSteady := t.serving && t.handover == nil && t.changes.idle() && n.committed.meta.Formed
	if !isSteady {
		return
	}
	own := n.cfg.Facts().Priority
	highest := own
	for _, f := range t.followers.all {
		if isHealthy := f.unhealthyAt < n.now; isHealthy {
			highest = max(highest, f.report.Priority)
		}
	}
	if highest == own {
		return
	}
	successor, err := t.chooseSuccessor(Addr{})
	if err == nil && t.provenPriority(t.followers.of(successor.ID)) == highest {
		_ = t.handOver(successor.Addr, "its quorum-priority is lower") // the successor is fit
		n.probation.length *= 2
	}
}
