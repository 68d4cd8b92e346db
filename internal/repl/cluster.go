package repl

import "slices"

// Restraints are the limits that the cluster layer places on replication.
type Restraints struct {
	HoldWrites bool // a replica is about to take over
	RefuseSync bool // the node has lost its data, so no replica may copy it
}

// Restrain sets the limits that the cluster layer places on replication.
func (n *Node) Restrain(r Restraints) { n.restraints = r }

// Listeners counts the replicas that acknowledge the stream. It returns 0 if any replica is older
// than this major version of Valkey, because all get the same stream.
func (n *Node) Listeners(version int) (count int) {
	for r := range n.Primary.replicas {
		if r.options.Version < version && !r.options.SnapshotOnly {
			return 0
		}
		if r.acknowledges() {
			count++
		}
	}
	return count
}

// Instruct appends a command that changes no data to the replication stream. It returns false on a replica or follower,
// or while writes are paused.
func (n *Node) Instruct(words ...string) bool {
	if !n.mayAppend() {
		return false
	}
	n.core.append(encode(words...))
	return true
}

// failoverOnShutdownSince is the major version of Valkey that introduced REPLICAID.
const failoverOnShutdownSince = 9

// FailOverOnShutdown tells a replica that has all writes to take over in the cluster, and reports whether
// there is one. Writes are then held back until EndDrain.
func (n *Node) FailOverOnShutdown() bool {
	d := n.drain
	if !d.active {
		d = drain{active: true, fence: n.core.at.End}
	}
	canTakeOver := func(r *peer) bool { return r.acknowledges() && !d.waitsFor(r) && r.options.NodeID != "" }
	replicas := slices.Collect(n.Primary.replicas)
	i := slices.IndexFunc(replicas, canTakeOver)
	switch {
	case n.IsReplica():
	case i < 0:
		n.core.noticef("Unable to find a replica to perform the auto failover on shutdown.")
	case n.Listeners(failoverOnShutdownSince) == 0:
		n.core.noticef("Unable to perform auto failover on shutdown since there are legacy replicas.")
	default:
		id := replicas[i].options.NodeID
		n.drain = d
		n.core.append(encode("CLUSTER", "FAILOVER", "FORCE", "REPLICAID", id))
		n.core.noticef("Perform auto failover to replica %s on shutdown.", id)
		return true
	}
	return false
}

// Relocate makes a replica connect to the same primary at a new address. Unlike Follow, it keeps the protection against
// a primary that has restarted empty.
func (n *Node) Relocate(primary Addr) {
	if r := &n.Replica; !r.primary.equal(primary) {
		guard := r.guard
		r.follow(primary)
		r.guard = guard
	}
}
