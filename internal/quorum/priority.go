package quorum

import "time"

// A leader hands over to a member with a higher priority once that member has been healthy for a while, its probation.
// Elections know nothing of priorities.
//
// Each leader change closes all connections, and a member may look healthy as a follower and yet fail as the leader. So
// each such transfer doubles the next probation. It is reset once this member has not led for a long time.

const (
	// DefaultProbation is the default of Config.Probation.
	DefaultProbation = 10 * time.Second
	// forgetProbations is how long a member must go without leading before its probation is reset, in multiples of
	// Config.Probation. By default that is an hour.
	forgetProbations = 360
	// maxApplyPause is how long a member with a backlog may apply nothing and still count as healthy.
	maxApplyPause = time.Second
)

// probation is how long a member has to be healthy before its priority counts. It outlasts leaderships.
type probation struct {
	length time.Duration
	ledAt  time.Duration // time of this member's last heartbeat as the leader
}

// watchHealth runs at each heartbeat, and records when each follower was last unhealthy.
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

// handOverIfOutranked transfers leadership to a member with a higher priority. It waits for the healthy member with the
// highest priority to pass its probation, to avoid two transfers. It must be called after watchHealth.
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
		_ = t.handOver(successor.Addr, "its quorum-priority is lower") // the successor is eligible
		n.probation.length *= 2
	}
}
