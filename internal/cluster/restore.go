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
	c.currentEpoch = max(f.CurrentEpoch, f.LastVoteEpoch)
	c.lastVoteEpoch = f.LastVoteEpoch

	mine := f.Myself()
	c.myself = restoreNode(c, mine)
	c.myself.flags &= wire.Myself | wire.Primary | wire.Replica

	lines := []*nodesconf.Node{mine}
	for i := range f.Nodes {
		switch line := &f.Nodes[i]; {
		case line == mine || line.Flags.Any(wire.Handshake):
		case c.byID[line.ID] != nil:
			c.warnf("The cluster config file lists node %s twice. Ignoring one line.", line.ID)
		default:
			restoreNode(c, line)
			lines = append(lines, line)
		}
	}

	restoreRoles(c, lines)
	restoreOpenSlots(c, mine.Open)
	if c.myself.primary == nil {
		c.setRole(c.myself, wire.Primary, nil)
	}
}

func restoreNode(c *core, line *nodesconf.Node) *node {
	n := c.add(line.ID, line.Flags&^wire.Suspected)
	n.addr = line.Address
	n.shard = cmp.Or(line.ShardID, n.shard)
	n.unanswered = true
	c.raiseCurrentEpoch(line.Epoch)
	if line.Primary == "" { // a replica's line has the epoch of its primary
		n.epoch = line.Epoch
	}
	return n
}

// restoreRoles gives each node its primary or its slots. The highest epoch comes first, so it wins a
// slot that two lines have.
func restoreRoles(c *core, lines []*nodesconf.Node) {
	slices.SortStableFunc(lines, func(a, b *nodesconf.Node) int { return cmp.Compare(b.Epoch, a.Epoch) })
	taken := noSlots
	for _, line := range lines {
		n := c.byID[line.ID]
		if line.Primary != "" && line.Primary != line.ID {
			restoreReplica(c, n, line)
			continue
		}
		if line.Slots.Empty() {
			continue
		}

		slots := line.Slots
		if slots.Overlaps(taken) {
			c.warnf("The cluster config file also assigns slots of node %s to another node. Using the owner with "+
				"the higher epoch.", n)
			slots = slots.Without(taken)
		}
		c.setRole(n, wire.Primary, nil)
		c.move(slots, nil, n)
		taken = taken.Union(slots)
	}
}

func restoreReplica(c *core, n *node, line *nodesconf.Node) {
	primary := c.byID[line.Primary]
	if primary == nil {
		c.warnf("The cluster config file has no line for %s, the primary of node %s. Waiting for its address.",
			line.Primary, n)
		primary = c.add(line.Primary, wire.Primary|wire.NoAddress|wire.Suspected)
		primary.shard = n.shard
	}

	hasOwnShard := line.ShardID != "" && line.ShardID != primary.shard
	if hasOwnShard || !line.Slots.Empty() {
		c.warnf("The cluster config file gives the replica %s slots or a shard of its own. Using its "+
			"primary's instead.", n)
	}
	c.setRole(n, wire.Replica, primary)
}

func restoreOpenSlots(c *core, open []nodesconf.OpenSlot) {
	for _, o := range open {
		switch peer := c.byID[o.Peer]; {
		case peer == nil:
			c.warnf("The cluster config file has slot %d open with the unknown node %s. Closing it.", o.Slot, o.Peer)
		case o.Importing:
			c.importing[o.Slot] = peer
		default:
			c.migrating[o.Slot] = peer
		}
	}
}
