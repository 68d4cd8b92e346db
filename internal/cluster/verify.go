package cluster

import (
	"slices"

	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/wire"
)

// promises is what other nodes rely on, as of the end of a step.
type promises struct {
	id                                 string
	currentEpoch, lastVoteEpoch, epoch uint64
	slots                              slotSet
	revision                           uint64 // Revisions.Promised
	file                               uint64 // Revisions.File
}

// verify checks the state after a step. before is what the last call has returned.
func verify(c *core, moves *transfers, before promises) promises {
	now := promises{id: c.myself.id, currentEpoch: c.currentEpoch, lastVoteEpoch: c.lastVoteEpoch,
		epoch: c.myself.epoch, slots: c.myself.slots, revision: c.revisions.Promised, file: c.revisions.File}
	if now == before {
		return now
	}
	verifyTable(c)
	invariant.Assert(moves.granted().Without(c.myself.slots).Empty(), "cluster: a grant has slots of another node")
	invariant.Assert(now.lastVoteEpoch <= now.currentEpoch, "cluster: a vote is ahead of the current epoch")
	if now.id == before.id { // a hard reset starts anew
		verifyPromises(before, now)
	}
	return now
}

func verifyTable(c *core) {
	invariant.Assert(len(c.byID) == len(c.nodes), "cluster: the index of the nodes has another size than their list")
	invariant.Assert(c.myself.is(wire.Replica) == (c.myself.primary != nil), "cluster: a replica must know its primary")
	taken := noSlots
	for _, n := range c.nodes {
		invariant.Assert(c.byID[n.id] == n, "cluster: a node is not in the index")
		invariant.Assert(n.epoch <= c.currentEpoch, "cluster: a node is ahead of the current epoch")
		if p := n.primary; p != nil {
			invariant.Assert(p != n && c.member(p.id) == p, "cluster: a replica follows no other member")
			invariant.Assert(slices.Contains(p.replicas, n), "cluster: a primary does not list its replica")
		}
		if n.votes() {
			invariant.Assert(n.is(wire.Primary) && n.primary == nil, "cluster: a replica has slots")
			invariant.Assert(!n.slots.Overlaps(taken), "cluster: a slot has two owners")
			taken = taken.Union(n.slots)
		}
	}
}

func verifyPromises(before, now promises) {
	rising := now.currentEpoch >= before.currentEpoch && now.epoch >= before.epoch
	invariant.Assert(rising && now.lastVoteEpoch >= before.lastVoteEpoch, "cluster: an epoch has gone back")
	saved := now.revision > before.revision
	now.revision, now.file = before.revision, before.file
	invariant.Assert(saved || now == before, "cluster: packets may tell of an epoch, vote or claim that is not on disk")
}
