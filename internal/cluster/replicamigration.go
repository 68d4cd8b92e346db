package cluster

import (
	"time"

	"sigrun/internal/cluster/wire"
)

// orphanDelay is how long a primary is without replicas before it gets one. After a failover,
// the other replicas need a moment to follow the winner.
const orphanDelay = 5 * time.Second

// workingReplicas counts the replicas of n that are not failing, and returns their smallest ID.
func workingReplicas(n *node) (count int, first string) {
	for _, r := range n.replicas {
		if r.failing() {
			continue
		}
		count++
		if first == "" || r.id < first {
			first = r.id
		}
	}
	return count, first
}

// orphanToJoin returns a primary that has lost all its replicas, if this node should move there.
// Among the shards with the most replicas, the replica with the smallest ID moves.
func orphanToJoin(c *core) (orphan *node) {
	if c.myself.primary == nil || !c.settings.ReplicaMigration || len(c.myself.primary.replicas) < 2 {
		return nil
	}
	most, mover := 0, ""
	for _, n := range c.nodes {
		count, first := workingReplicas(n)
		working := n.is(wire.Primary) && !n.is(wire.Failed)
		if working && (count > most || count == most && first < mover) {
			most, mover = count, first
		}
		switch {
		case !working || count > 0 || !n.votes() || !n.is(wire.HadReplicas):
			n.orphanedAt = 0
		case n.orphanedAt == 0:
			n.orphanedAt = c.now
		case orphan == nil && c.since(n.orphanedAt) > orphanDelay:
			orphan = n
		}
	}
	if c.down || mover != c.myself.id || most <= max(1, c.settings.MigrationBarrier) {
		return nil
	}
	return orphan
}
