package cluster

import (
	"time"

	"sigrun/internal/cluster/wire"
)

// This file is the "Replica migration algorithm" of the Redis Cluster specification. An orphan is a
// primary with slots that had replicas, and has no working one left. It gets a replica from the
// shard that has the most. All replicas apply the same rule, so they need no agreement on who moves.

// orphanDelay is how long a primary is without replicas before it gets one. After a failover,
// the other replicas need a moment to follow the winner.
const orphanDelay = 5 * time.Second

// workingReplicas counts the replicas of n that are not failing, and returns their smallest ID.
func workingReplicas(n *node) (count int, smallestID string) {
	for _, r := range n.replicas {
		if r.failing() {
			continue
		}
		count++
		if smallestID == "" || r.id < smallestID {
			smallestID = r.id
		}
	}
	return count, smallestID
}

func isWorkingPrimary(n *node) bool { return n.is(wire.Primary) && !n.is(wire.Failed) }

// orphanToJoin returns the orphan that this node should move to, or nil.
func orphanToJoin(c *core) *node {
	primary := c.myself.primary
	if primary == nil || !c.settings.ReplicaMigration || len(primary.replicas) < 2 {
		return nil
	}
	orphan := trackOrphans(c)
	if orphan == nil || c.down || spareReplica(c) != c.myself.id {
		return nil
	}
	return orphan
}

// trackOrphans notes since when each primary is an orphan. It returns the first that has been one
// for the orphanDelay, or nil.
func trackOrphans(c *core) (first *node) {
	for _, n := range c.nodes {
		count, _ := workingReplicas(n)
		orphaned := isWorkingPrimary(n) && n.isVoter() && n.is(wire.HadReplicas) && count == 0
		switch {
		case !orphaned:
			n.orphanedAt = 0
		case n.orphanedAt == 0:
			n.orphanedAt = c.now
		case first == nil && c.since(n.orphanedAt) > orphanDelay:
			first = n
		}
	}
	return first
}

// spareReplica returns the ID of the replica that should move to an orphaned primary: the smallest ID in the shards
// with the most working replicas. It returns "" if cluster-migration-barrier lets none leave.
func spareReplica(c *core) (id string) {
	most := 0
	for _, n := range c.nodes {
		count, smallestID := workingReplicas(n)
		better := count > most || count == most && smallestID < id
		if better && isWorkingPrimary(n) {
			most = count
			id = smallestID
		}
	}
	if most <= max(1, c.settings.MigrationBarrier) {
		return ""
	}
	return id
}
