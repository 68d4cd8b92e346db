package cluster

import (
	"cmp"
	"slices"

	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
)

// restore fills an empty table from nodes.conf. Where the file contradicts itself, it logs what it
// believes and goes on; the other nodes will correct the rest.
func restore(c *core, f *nodesconf.File) {
	c.currentEpoch, c.lastVoteEpoch = max(f.CurrentEpoch, f.LastVoteEpoch), f.LastVoteEpoch
	mine := &f.Nodes[slices.IndexFunc(f.Nodes, func(l nodesconf.Node) bool { return l.Flags.Any(wire.Myself) })]
	c.myself = restoreNode(c, mine)
	c.myself.flags &= wire.Myself | wire.Primary | wire.Replica
	lines := []*nodesconf.Node{mine}
	for i := range f.Nodes {
		switch l := &f.Nodes[i]; {
		case l == mine || l.Flags.Any(wire.Handshake):
		case c.byID[l.ID] != nil:
			c.warnf("The cluster config file lists node %s twice. Ignoring one line.", l.ID)
		default:
			restoreNode(c, l)
			lines = append(lines, l)
		}
	}
	slices.SortStableFunc(lines, func(a, b *nodesconf.Node) int { return cmp.Compare(b.Epoch, a.Epoch) })
	taken := noSlots
	for _, l := range lines {
		if n := c.byID[l.ID]; l.Primary != "" && l.Primary != l.ID {
			restoreReplica(c, n, l)
		} else if slots := l.Slots; !slots.Empty() {
			if slots.Overlaps(taken) {
				c.warnf("The cluster config file gives slots of node %s to another node too. The higher epoch counts.", n)
				slots = slots.Without(taken)
			}
			c.setRole(n, wire.Primary, nil)
			c.move(slots, nil, n)
			taken = taken.Union(slots)
		}
	}
	for _, o := range mine.Open {
		switch peer := c.byID[o.Peer]; {
		case peer == nil:
			c.warnf("The cluster config file has slot %d open with the unknown node %s. Closing it.", o.Slot, o.Peer)
		case o.Importing:
			c.importing[o.Slot] = peer
		default:
			c.migrating[o.Slot] = peer
		}
	}
	if c.myself.primary == nil {
		c.setRole(c.myself, wire.Primary, nil)
	}
}

func restoreNode(c *core, l *nodesconf.Node) *node {
	n := c.add(l.ID, l.Flags&^wire.Suspected)
	n.addr, n.shard, n.unanswered = l.Address, cmp.Or(l.ShardID, n.shard), true
	c.raiseCurrentEpoch(l.Epoch)
	if l.Primary == "" { // a replica's line has the epoch of its primary
		n.epoch = l.Epoch
	}
	return n
}

func restoreReplica(c *core, n *node, l *nodesconf.Node) {
	primary := c.byID[l.Primary]
	if primary == nil {
		c.warnf("The cluster config file has no line for %s, the primary of node %s. Waiting for its address.", l.Primary, n)
		primary = c.add(l.Primary, wire.Primary|wire.NoAddress|wire.Suspected)
		primary.shard = n.shard
	}
	if !l.Slots.Empty() || l.ShardID != "" && l.ShardID != primary.shard {
		c.warnf("The cluster config file gives the replica %s slots or a shard of its own. Those of its primary count.", n)
	}
	c.setRole(n, wire.Replica, primary)
}
