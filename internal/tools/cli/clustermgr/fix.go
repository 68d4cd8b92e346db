package clustermgr

import (
	"slices"

	"sigrun/internal/tools/cli/session"
)

// repair changes who owns slots. It has one rule: a node must never lose a slot by gossip while it has keys of that
// slot, because it would drop them. So a sole owner keeps its slot until its keys have moved, and other claimants give
// up the slot before the new owner raises its epoch.
type repair struct{ *cluster }

// fix repairs what check finds, in this order:
//
//  1. Uncovered slots, which have no owner (cover.go).
//  2. Open slots, which a node still marks as migrating or importing.
//  3. Shared slots, which several primaries claim or have keys of. It looks for them only if the options say so.
//
// The last two end alike: one node owns the slot, and gatherKeys brings it the keys that others have.
func fix(c *cluster) error {
	if err := printCounts(c); err != nil {
		return err
	}
	in := &inspection{cluster: c}
	in.agreement(c.nodes)
	open := in.openSlots()

	// Coverage comes first, because a cluster that is down refuses MIGRATE.
	r := repair{c}
	covered := c.uncovered().Empty()
	if !covered {
		in.coverage()
		if err := r.cover(); err != nil {
			return err
		}
	}
	if err := r.slotBySlot("open slots", open, r.closeSlot); err != nil {
		return err
	}
	if covered { // same output order as valkey-cli
		in.coverage()
	}

	shared, err := in.sharedSlots()
	if err != nil {
		return err
	}
	if err := r.slotBySlot("multiple owners", shared, r.fixSharedSlot); err != nil {
		return err
	}
	if !c.consistent() {
		return session.ErrReported
	}
	return nil
}

// requireReachable refuses a repair while primaries are down, unless the options allow it. what names the repair.
func (r repair) requireReachable(what string) error {
	down := filter(r.down, (*node).isPrimary)
	if len(down) == 0 || r.options.FixUnreachable {
		return nil
	}
	r.say(warning, "*** Fixing %s with %d unreachable primaries is dangerous: "+
		"their slots would go to other nodes, and their data would be lost. "+
		"If they are gone for good, add --cluster-fix-with-unreachable-primaries.", what, len(down))
	return session.ErrReported
}

// slotBySlot calls the given function for each slot, with the nodes that have keys in it. what names the repair in
// messages.
func (r repair) slotBySlot(what string, slots []int, fixSlot func(slot int, holders []*node) error) error {
	if len(slots) == 0 {
		return nil
	}
	if err := r.requireReachable(what); err != nil {
		return err
	}

	for _, slot := range slots {
		if err := r.refresh(); err != nil {
			return err
		}
		holders, err := keyHolders(r.primaries(), slot)
		if err != nil {
			return err
		}
		if err := fixSlot(slot, holders[slot]); err != nil {
			return err
		}
	}
	return r.awaitGossip()
}

// chooseOwner leaves the slot with one of the nodes that claim it. It prefers one that has keys.
func (r repair) chooseOwner(slot int, holders []*node) (*node, error) {
	claimants := r.owners(slot)
	switch len(claimants) {
	case 0:
		return nil, failf("[ERR] Can't select a slot owner. Impossible to fix.")
	case 1:
		return claimants[0], nil
	}

	r.say(step, ">>> No single clear owner for the slot, selecting an owner by # of keys...")
	owner := claimants[0]
	if withKeys := filter(holders, func(n *node) bool { return n.Slots.Has(slot) }); len(withKeys) > 0 {
		owner = withKeys[0]
	}
	r.say(warning, "*** Configuring %s as the slot owner", owner)
	for _, n := range except(claimants, owner) {
		if err := n.clusterDo("DELSLOTS %d", slot); err != nil {
			return nil, err
		}
	}
	return owner, owner.clusterDo("BUMPEPOCH")
}

// closeSlot finishes a migration that both ends know of, and otherwise undoes it.
func (r repair) closeSlot(slot int, holders []*node) error {
	r.say(step, ">>> Fixing open slot %d", slot)
	for _, n := range except(holders, r.owners(slot)...) {
		r.say(warning, "*** Found keys about slot %d in non-owner node %s!", slot, n)
	}
	senders := r.listOpen(slot, migrating)
	receivers := r.listOpen(slot, importing)
	owner, err := r.chooseOwner(slot, holders)
	if err != nil {
		return err
	}

	target := find(receivers, owner.openSlots(migrating)[slot]) // nil unless both ends agree
	involved := slices.Concat(senders, receivers, holders)
	others := filter(r.nodes, func(n *node) bool { return n != owner && n != target && slices.Contains(involved, n) })
	switch { // the numbers of the cases are valkey-cli's
	case target != nil && len(others) == 0:
		r.say(step, ">>> Case 1: Moving slot %d from %s to %s", slot, owner, target)
	case target != nil:
		r.say(step, ">>> Case 3: Moving slot %d from %s to %s and closing it on all the other importing nodes.",
			slot, owner, target)
	case len(others) > 0:
		r.say(step, ">>> Case 2: Moving all the %d slot keys to its owner %s", slot, owner)
	default:
		r.say(step, ">>> Case 4: Closing slot %d on %s", slot, owner)
	}

	if target == nil {
		return r.gatherKeys(slot, owner, others)
	}
	m := mover{cluster: r.cluster, source: owner, target: target}
	if err := m.moveSlot(slot); err != nil {
		return err
	}
	return r.gatherKeys(slot, target, others)
}

// listOpen prints and returns the primaries on which the slot is open in one direction.
func (r repair) listOpen(slot int, d direction) []*node {
	nodes := filter(r.primaries(), func(n *node) bool { return n.openSlots(d)[slot] != "" })
	if len(nodes) > 0 {
		r.say(plain, "Set as %s in: %s", d, list(nodes))
	}
	return nodes
}

// fixSharedSlot leaves a slot and all its keys with one node.
func (r repair) fixSharedSlot(slot int, holders []*node) error {
	r.say(step, ">>> Fixing multiple owners for slot %d...", slot)
	owner, err := r.chooseOwner(slot, holders)
	if err != nil {
		return err
	}
	r.say(step, ">>> Setting slot %d owner: %s", slot, owner)
	return r.gatherKeys(slot, owner, except(holders, owner))
}

// gatherKeys moves the keys that others have of a slot to its owner, and closes the slot on them all.
func (r repair) gatherKeys(slot int, owner *node, others []*node) error {
	if err := owner.clusterDo("SETSLOT %d STABLE", slot); err != nil {
		return err
	}
	return each(others, func(n *node) error {
		// A node runs MIGRATE for another's slot only while it is importing that slot.
		for _, state := range []string{"NODE", "IMPORTING"} {
			if err := n.clusterDo("SETSLOT %d %s %s", slot, state, owner.ID); err != nil {
				return err
			}
		}
		m := mover{cluster: r.cluster, source: n, target: owner}
		if err := m.moveKeys(slot); err != nil {
			return err
		}
		r.say(step, ">>> Setting %d as STABLE in %s", slot, n)
		return n.clusterDo("SETSLOT %d STABLE", slot)
	})
}
