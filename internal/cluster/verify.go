package cluster

import (
	"slices"

	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/wire"
)

// durableState is what other nodes rely on, as of the end of a step. It must survive a crash.
type durableState struct {
	id                                 string
	currentEpoch, lastVoteEpoch, epoch uint64
	slots                              slotSet
	mustSave, file                     uint64 // Revisions.MustSave and Revisions.File
}

// verify checks the state after a step. before is what the last call has returned.
func verify(c *core, t *transfers, before durableState) durableState {
	now := durableState{
		id:            c.myself.id,
		currentEpoch:  c.currentEpoch,
		lastVoteEpoch: c.lastVoteEpoch,
		epoch:         c.myself.epoch,
		slots:         c.myself.slots,
		mustSave:      c.revisions.MustSave,
		file:          c.revisions.File,
	}
	if now == before {
		return now
	}

	verifyTable(c)
	invariant.Assert(t.granted().Without(c.myself.slots).Empty(), "cluster: a grant has slots of another node")
	invariant.Assert(now.lastVoteEpoch <= now.currentEpoch, "cluster: a vote is ahead of the current epoch")
	if now.id == before.id { // a hard reset starts anew
		verifyChange(before, now)
	}
	return now
}

func verifyTable(c *core) {
	invariant.Assert(len(c.byID) == len(c.nodes), "cluster: the index of the nodes has another size than their list")
	invariant.Assert(c.myself.is(wire.Replica) == (c.myself.primary != nil), "cluster: a replica must know its primary")

	taken := noSlots
	for _, n := range c.nodes {
		invariant.Assert(c.contains(n), "cluster: a node is not in the index")
		invariant.Assert(n.epoch <= c.currentEpoch, "cluster: a node is ahead of the current epoch")
		if p := n.primary; p != nil {
			invariant.Assert(p != n && c.member(p.id) == p, "cluster: a replica follows no other member")
			invariant.Assert(slices.Contains(p.replicas, n), "cluster: a primary does not list its replica")
		}
		if n.isVoter() {
			invariant.Assert(n.is(wire.Primary) && n.primary == nil, "cluster: a replica has slots")
			invariant.Assert(!n.slots.Overlaps(taken), "cluster: a slot has two owners")
			taken = taken.Union(n.slots)
		}
	}
}

func verifyChange(before, now durableState) {
	invariant.Assert(now.currentEpoch >= before.currentEpoch, "cluster: the current epoch has gone back")
	invariant.Assert(now.epoch >= before.epoch, "cluster: this node's epoch has gone back")
	invariant.Assert(now.lastVoteEpoch >= before.lastVoteEpoch, "cluster: the epoch of the last vote has gone back")

	if now.mustSave <= before.mustSave { // no save is required, so only the revisions may differ
		now.mustSave, now.file = before.mustSave, before.file
		invariant.Assert(now == before, "cluster: packets may tell of an epoch, vote or claim that is not on disk")
	}
}
