package repl

import (
	"slices"
	"time"
)

const (
	// helloLife is how long a hello counts unless a Sentinel repeats it. Each does so every two seconds.
	helloLife = 10 * time.Second
	// ackGap is how long a replica may be silent and still count as following this node. Replicas acknowledge every
	// second.
	ackGap = 1500 * time.Millisecond
	// maxKnownReplicas bounds how many replicas a primary remembers.
	maxKnownReplicas = 256
)

// sentinelView is what the hello messages of Sentinels say about who is the primary. They pass through every server
// that is monitored. A primary that was cut off or frozen can tell from the first one that it has been replaced, ten
// seconds before a Valkey Sentinel demotes it.
//
// A server cannot know all its own addresses, so an unknown address proves nothing. The proof is a new epoch in which
// the role goes to one of this server's replicas, and that replica has stopped following.
type sentinelView struct {
	primary   Addr
	epoch     int64
	heardAt   time.Duration
	changedAt time.Duration // when a hello first named primary

	history       string // the replication ID under which knownReplicas was collected
	knownReplicas []Addr // the oldest first
	namesReplica  bool   // the Sentinels' primary is one of knownReplicas
}

// SentinelHello records the primary and config epoch from a Sentinel's hello. It may run concurrently with writes.
func (n *Node) SentinelHello(primary Addr, epoch int64) {
	c, v := &n.core, &n.sentinels
	if c.group.role != noGroup { // no Sentinel can replace a member
		return
	}
	if v.history != c.history.ID || n.IsReplica() {
		v.history = c.history.ID
		v.knownReplicas = nil
		v.namesReplica = false
	}

	newer := epoch > v.epoch
	hasNoView := v.primary == Addr{} || c.since(v.heardAt) > helloLife
	switch {
	case primary.equal(v.primary):
		v.epoch = max(v.epoch, epoch)
		v.heardAt = c.at.Now
		// Behind NAT, a replica can seem to have the address that Sentinels use for its primary.
		if c.since(v.changedAt) > 2*ackGap && n.Primary.followedBy(primary) {
			v.namesReplica = false
		}
	case newer || hasNoView:
		v.namesReplica = newer && slices.ContainsFunc(v.knownReplicas, primary.equal)
		v.primary, v.epoch = primary, epoch
		v.heardAt, v.changedAt = c.at.Now, c.at.Now
	}

	for r := range n.Primary.replicas {
		v.remember(r.options.Addr)
	}
}

func (v *sentinelView) remember(replica Addr) {
	if slices.Contains(v.knownReplicas, replica) {
		return
	}
	if len(v.knownReplicas) == maxKnownReplicas {
		v.knownReplicas = v.knownReplicas[1:]
	}
	v.knownReplicas = append(v.knownReplicas, replica)
}

// followedBy reports whether the replica at a syncs with this node, or has just acknowledged its stream.
func (p *Primary) followedBy(a Addr) bool {
	return slices.ContainsFunc(p.peers, func(r *peer) bool {
		active := r.state != Online || p.core.since(r.lastAlive) < ackGap
		return !r.closed && r.options.Addr.equal(a) && active
	})
}

// replaced reports whether Sentinels have promoted a replica in place of this primary.
func (n *Node) replaced() bool {
	c, v := &n.core, &n.sentinels
	if !v.namesReplica || !c.settings.Primary.StopWhenReplaced || n.IsReplica() {
		return false
	}
	current := v.history == c.history.ID && c.since(v.heardAt) <= helloLife
	return current && !n.Primary.followedBy(v.primary)
}
