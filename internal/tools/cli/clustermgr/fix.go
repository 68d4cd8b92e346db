package clustermgr

import (
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
)

// repair changes who owns slots, under one rule: it never lets a node lose a slot by gossip
// while the node has keys of it, because the node would drop them. So a sole owner keeps its
// slot until its keys have moved, and rivals give up their claims before the winner raises its
// epoch.
type repair struct{ *cluster }

func fix(c *cluster) error {
	if err := info(c); err != nil {
		return err
	}
	in, r := &inspection{cluster: c}, repair{c}
	in.agreement(c.nodes)
	open := in.openSlots()
	covered := c.uncovered().Empty()
	if !covered { // first, because a cluster that is down refuses MIGRATE
		in.coverage()
		if err := r.cover(); err != nil {
			return err
		}
	}
	if err := r.slotBySlot("open slots", open, r.closeSlot); err != nil {
		return err
	}
	if covered {
		in.coverage()
	}
	shared, err := in.sharedSlots()
	if err == nil {
		err = r.slotBySlot("multiple owners", shared, r.unshare)
	}
	if err == nil && !c.consistent() {
		return session.ErrReported
	}
	return err
}

func (r repair) checkReach(what string) error {
	if down := len(filter(r.down, (*node).isPrimary)); down > 0 && !r.options.FixUnreachable {
		r.say(warning, "*** Fixing %s with %d unreachable primaries is dangerous: their slots would go to other nodes, "+
			"and their data would be lost. If they are gone for good, add --cluster-fix-with-unreachable-primaries.", what, down)
		return session.ErrReported
	}
	return nil
}

// slotBySlot calls mend with each slot and the nodes that have keys of it.
func (r repair) slotBySlot(what string, slots []int, mend func(slot int, holders []*node) error) error {
	if len(slots) == 0 {
		return nil
	}
	if err := r.checkReach(what); err != nil {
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
		if err := mend(slot, holders[slot]); err != nil {
			return err
		}
	}
	return r.settle()
}

// elect leaves the slot with one of the nodes that claim it. It prefers one that has keys.
func (r repair) elect(slot int, holders []*node) (*node, error) {
	rivals := r.owners(slot)
	switch len(rivals) {
	case 0:
		return nil, failf("[ERR] Can't select a slot owner. Impossible to fix.")
	case 1:
		return rivals[0], nil
	}
	r.say(step, ">>> No single clear owner for the slot, selecting an owner by # of keys...")
	owner := append(filter(holders, func(n *node) bool { return n.Slots.Has(slot) }), rivals...)[0]
	r.say(warning, "*** Configuring %s as the slot owner", owner)
	for _, n := range except(rivals, owner) {
		if err := n.order("DELSLOTS %d", slot); err != nil {
			return nil, err
		}
	}
	return owner, owner.order("BUMPEPOCH")
}

// closeSlot finishes a migration that both ends know of, and otherwise undoes it.
func (r repair) closeSlot(slot int, holders []*node) error {
	r.say(step, ">>> Fixing open slot %d", slot)
	for _, n := range except(holders, r.owners(slot)...) {
		r.say(warning, "*** Found keys about slot %d in non-owner node %s!", slot, n)
	}
	senders, receivers := r.listOpen(slot, migrating), r.listOpen(slot, importing)
	owner, err := r.elect(slot, holders)
	if err != nil {
		return err
	}
	target := find(receivers, owner.openSlots(migrating)[slot])
	others := except(filter(r.nodes, func(n *node) bool {
		return slices.Contains(senders, n) || slices.Contains(receivers, n) || slices.Contains(holders, n)
	}), owner, target)
	switch {
	case target != nil && len(others) == 0:
		r.say(step, ">>> Case 1: Moving slot %d from %s to %s", slot, owner, target)
	case target != nil:
		r.say(step, ">>> Case 3: Moving slot %d from %s to %s and closing it on all the other importing nodes.", slot, owner, target)
	case len(others) > 0:
		r.say(step, ">>> Case 2: Moving all the %d slot keys to its owner %s", slot, owner)
	default:
		r.say(step, ">>> Case 4: Closing slot %d on %s", slot, owner)
	}
	if target == nil {
		return r.gather(slot, owner, others)
	}
	if err := (&mover{cluster: r.cluster, source: owner, target: target}).moveSlot(slot); err != nil {
		return err
	}
	return r.gather(slot, target, others)
}

func (r repair) listOpen(slot int, d direction) []*node {
	nodes := filter(r.primaries(), func(n *node) bool { return n.openSlots(d)[slot] != "" })
	if len(nodes) > 0 {
		r.say(plain, "Set as %s in: %s", d, list(nodes))
	}
	return nodes
}

func (r repair) unshare(slot int, holders []*node) error {
	r.say(step, ">>> Fixing multiple owners for slot %d...", slot)
	owner, err := r.elect(slot, holders)
	if err != nil {
		return err
	}
	r.say(step, ">>> Setting slot %d owner: %s", slot, owner)
	return r.gather(slot, owner, except(holders, owner))
}

// gather moves the keys that others have of a slot to its owner, and closes the slot on them all.
func (r repair) gather(slot int, owner *node, others []*node) error {
	if err := owner.order("SETSLOT %d STABLE", slot); err != nil {
		return err
	}
	return each(others, func(n *node) error {
		// A node runs MIGRATE for another's slot only while it is importing that slot.
		for _, state := range []string{"NODE", "IMPORTING"} {
			if err := n.order("SETSLOT %d %s %s", slot, state, owner.ID); err != nil {
				return err
			}
		}
		if err := (&mover{cluster: r.cluster, source: n, target: owner}).moveKeys(slot); err != nil {
			return err
		}
		r.say(step, ">>> Setting %d as STABLE in %s", slot, n)
		return n.order("SETSLOT %d STABLE", slot)
	})
}

// gaps describes uncovered slots whose keys are on no node, on one, and on more.
var gaps = [...]struct{ finding, remedy, action string }{
	{"no keys across the cluster", "covering with a random node", "with"},
	{"keys in just one node", "covering with those nodes", "with"},
	{"keys in multiple nodes", "moving keys into a single node", "moving keys to"},
}

// cover finds owners for the slots that have none. Like valkey-cli, it asks despite --cluster-yes.
func (r repair) cover() error {
	if err := r.checkReach("slots coverage"); err != nil {
		return err
	}
	if len(r.primaries()) == 0 {
		return errNoPrimary
	}
	r.say(step, ">>> Fixing slots coverage...")
	uncovered := slices.Collect(r.uncovered().All())
	holders, err := keyHolders(r.primaries(), uncovered...)
	if err != nil {
		return err
	}
	const scattered = len(gaps) - 1
	var byGap [len(gaps)][]int
	for _, slot := range uncovered {
		i := min(len(holders[slot]), scattered)
		byGap[i] = append(byGap[i], slot)
	}
	for i, gap := range gaps {
		if len(byGap[i]) == 0 {
			continue
		}
		r.say(plain, "The following uncovered slots have %s:\n%s", gap.finding, bracketed(setOf(byGap[i]...)))
		if !r.confirm("Fix these slots by " + gap.remedy + "?") {
			return session.ErrReported
		}
		if err := r.assign(byGap[i], holders, gap.action); err != nil {
			return err
		}
	}
	for _, slot := range byGap[scattered] {
		if err := r.gather(slot, holders[slot][0], holders[slot][1:]); err != nil {
			return err
		}
	}
	return r.settle()
}

// assign gives each slot to the node with most of its keys. It deals out empty slots in even runs.
func (r repair) assign(slots []int, holders map[int][]*node, action string) error {
	primaries, shares := r.primaries(), map[*node][]int{}
	for i, slot := range slots {
		owner := primaries[i*len(primaries)/len(slots)]
		if len(holders[slot]) > 0 {
			owner = holders[slot][0]
		}
		shares[owner] = append(shares[owner], slot)
		r.say(step, ">>> Covering slot %d %s %s", slot, action, owner)
	}
	// A node that remembered the old owner could correct the new one, which would then drop the keys.
	if err := each(r.nodes, func(n *node) error { return unassign(n, setOf(slots...)) }); err != nil {
		return err
	}
	return each(filter(primaries, func(n *node) bool { return len(shares[n]) > 0 }), func(n *node) error {
		if err := n.order("BUMPEPOCH"); err != nil {
			return err
		}
		return n.orderSlots("ADDSLOTS", setOf(shares[n]...))
	})
}

// unassign makes n forget who owns the slots.
func unassign(n *node, slots *hashslot.SlotSet) error {
	if err := n.refresh(); err != nil {
		return err
	}
	assigned := setOf()
	for _, line := range n.table {
		assigned = assigned.Union(line.Slots)
	}
	return n.orderSlots("DELSLOTS", slots.Intersect(assigned))
}
