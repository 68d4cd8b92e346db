package cluster

import (
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// SlotAction is what CLUSTER SETSLOT does.
type SlotAction uint8

// The actions of CLUSTER SETSLOT.
const (
	Stable SlotAction = iota
	Migrating
	Importing
	Assign // CLUSTER SETSLOT ... NODE
)

// SlotChange is a CLUSTER SETSLOT, from an operator or from this node's primary.
//
// It serves the migration of a slot key by key, which the Redis Cluster specification calls "Live
// reconfiguration". A tool opens the slot as Importing on the target and as Migrating on the source.
// It moves the keys with MIGRATE, and then uses Assign on both.
type SlotChange struct {
	Slot    int
	Action  SlotAction
	Node    string // node ID; unused for Stable
	HasKeys bool   // this node has keys in the slot
}

// CheckSlot returns the error that SetSlot would return.
func (a *Admin) CheckSlot(s SlotChange) error {
	me := a.c.myself
	mine := me.slots.Has(s.Slot)
	switch n := a.c.member(s.Node); {
	case s.Action == Stable:
	case s.Action == Migrating && !mine && me.is(wire.Primary):
		return errorf("I'm not the owner of hash slot %d", s.Slot)
	case s.Action == Importing && mine:
		return errorf("I'm already the owner of hash slot %d", s.Slot)
	case n == nil && s.Action == Assign:
		return UnknownNode(s.Node)
	case n == nil:
		return errorf("I don't know about node %s", s.Node)
	case !n.is(wire.Primary):
		return errorf("Target node is not a master")
	case n == me && s.Action != Assign:
		return errorf("Target node is myself")
	case s.Action == Assign && mine && n != me && s.HasKeys:
		return errorf("Can't assign hashslot %d to a different node while I still hold keys for this hash slot.",
			s.Slot)
	}
	return nil
}

// SetSlot is CLUSTER SETSLOT.
func (a *Admin) SetSlot(s SlotChange) error {
	if err := a.CheckSlot(s); err != nil {
		return err
	}

	c := a.c
	n := c.member(s.Node)
	switch s.Action {
	case Stable:
		delete(c.migrating, s.Slot)
		delete(c.importing, s.Slot)
	case Migrating:
		c.noticef("Migrating slot %d to node %s", s.Slot, n)
		c.migrating[s.Slot] = n
	case Importing:
		c.noticef("Importing slot %d from node %s", s.Slot, n)
		c.importing[s.Slot] = n
	case Assign:
		c.noticef("Assigning slot %d to node %s in shard %s", s.Slot, n, n.shard)
		a.assignSlot(s, n)
	}
	c.changed()
	return nil
}

func (a *Admin) assignSlot(s SlotChange, to *node) {
	c, me := a.c, a.c.myself
	if !s.HasKeys {
		delete(c.migrating, s.Slot)
	}

	var slot topology.SlotSet
	slot.Add(s.Slot)
	hadSlots := me.primaryOrSelf().isVoter()
	c.assign(&slot, to)
	if hadSlots && !me.primaryOrSelf().isVoter() {
		a.ownership.onLastSlotLost(to)
	}

	if to != me.primaryOrSelf() || c.importing[s.Slot] == nil {
		return
	}
	delete(c.importing, s.Slot)
	// The claim has to beat that of the source. Unlike in Valkey, the epoch rises even if it is the highest already,
	// because a client that is scanning this node learns from the epoch that keys have arrived.
	if to == me {
		c.bumpEpoch()
		c.noticef("New configEpoch set to %d", me.epoch)
	}
}
