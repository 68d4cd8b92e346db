package repl

import (
	"slices"
	"time"
)

const (
	// verdictLife is how long a verdict counts unless a Sentinel repeats it. Each does so every
	// two seconds.
	verdictLife = 10 * time.Second
	// ackGap is the longest silence of a replica that still follows. It acknowledges every second.
	ackGap = 1500 * time.Millisecond
	// maxFormer bounds how many replicas a primary remembers.
	maxFormer = 256
)

// verdict is what the hello messages of Sentinels say about who is the primary. They pass
// through every server that is monitored. A primary that was cut off or frozen can tell from
// the first one that it has been replaced, ten seconds before a Valkey Sentinel demotes it.
//
// A server cannot know all its own addresses. So the sign is not an unknown address. It is a
// new epoch in which the role goes to one of this server's replicas, which has stopped following.
type verdict struct {
	primary Addr
	epoch   int64
	heardAt time.Duration

	history string // as whose primary the node has had the replicas in former
	former  []Addr

	against bool // primary is among former
	since   time.Duration
}

// Announced reports a Sentinel's hello, with its primary and config epoch. Writes may go on.
func (n *Node) Announced(primary Addr, epoch int64) {
	c, v := &n.c, &n.verdict
	if v.history != c.history.ID || n.IsReplica() {
		v.history, v.former, v.against = c.history.ID, nil, false
	}
	switch stale := c.since(v.heardAt) > verdictLife; {
	case primary.equal(v.primary):
		v.epoch, v.heardAt = max(v.epoch, epoch), c.at.Now
		// Behind NAT, a replica can seem to have the address that Sentinels use for its primary.
		v.against = v.against && !(c.since(v.since) > 2*ackGap && n.Primary.followedBy(primary))
	case epoch > v.epoch || stale || v.primary == Addr{}:
		v.against = epoch > v.epoch && slices.ContainsFunc(v.former, primary.equal)
		v.primary, v.epoch, v.heardAt, v.since = primary, epoch, c.at.Now, c.at.Now
	}
	for _, r := range n.Primary.peers {
		if !slices.Contains(v.former, r.options.Addr) {
			v.former = append(v.former[max(len(v.former)+1-maxFormer, 0):], r.options.Addr)
		}
	}
}

func (p *Primary) followedBy(a Addr) bool {
	return slices.ContainsFunc(p.peers, func(r *peer) bool {
		return !r.closed && r.options.Addr.equal(a) && (r.state != Online || p.c.since(r.lastAlive) < ackGap)
	})
}

// replaced reports whether Sentinels have promoted a replica in place of this primary.
func (n *Node) replaced() bool {
	v := &n.verdict
	return v.against && n.c.settings.Primary.StopWhenReplaced && !n.IsReplica() && v.history == n.c.history.ID &&
		n.c.since(v.heardAt) <= verdictLife && !n.Primary.followedBy(v.primary)
}
