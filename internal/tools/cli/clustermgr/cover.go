package clustermgr

import (
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
)

// uncoveredKinds has the texts for uncovered slots whose keys are on no node, on one, and on several.
var uncoveredKinds = [...]struct{ finding, remedy, action string }{
	{"no keys across the cluster", "covering with a random node", "with"},
	{"keys in just one node", "covering with those nodes", "with"},
	{"keys in multiple nodes", "moving keys into a single node", "moving keys to"},
}

// cover finds owners for the slots that have none. Like valkey-cli, it asks despite --cluster-yes.
func (r repair) cover() error {
	if err := r.requireReachable("slots coverage"); err != nil {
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

	const scattered = len(uncoveredKinds) - 1
	var byKind [len(uncoveredKinds)][]int
	for _, slot := range uncovered {
		i := min(len(holders[slot]), scattered)
		byKind[i] = append(byKind[i], slot)
	}
	for i, kind := range uncoveredKinds {
		slots := byKind[i]
		if len(slots) == 0 {
			continue
		}
		r.say(plain, "The following uncovered slots have %s:\n%s", kind.finding, bracketed(setOf(slots...)))
		if !r.confirm("Fix these slots by " + kind.remedy + "?") {
			return session.ErrReported
		}
		if err := r.assign(slots, holders, kind.action); err != nil {
			return err
		}
	}

	// assign has given each of these slots to its first holder. The keys of the others follow now that it has an owner.
	for _, slot := range byKind[scattered] {
		if err := r.gatherKeys(slot, holders[slot][0], holders[slot][1:]); err != nil {
			return err
		}
	}
	return r.awaitGossip()
}

// assign gives each slot to the node with most of its keys. It deals out empty slots in even runs.
func (r repair) assign(slots []int, holders map[int][]*node, action string) error {
	primaries := r.primaries()
	shares := map[*node][]int{}
	for i, slot := range slots {
		owner := primaries[i*len(primaries)/len(slots)]
		if len(holders[slot]) > 0 {
			owner = holders[slot][0]
		}
		shares[owner] = append(shares[owner], slot)
		r.say(step, ">>> Covering slot %d %s %s", slot, action, owner)
	}

	// A node that remembered the old owner could correct the new one, which would then drop the keys.
	for _, n := range r.nodes {
		if err := unassign(n, setOf(slots...)); err != nil {
			return err
		}
	}
	for _, n := range primaries {
		if len(shares[n]) == 0 {
			continue
		}
		if err := n.clusterDo("BUMPEPOCH"); err != nil {
			return err
		}
		if err := n.clusterDoSlots("ADDSLOTS", setOf(shares[n]...)); err != nil {
			return err
		}
	}
	return nil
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
	return n.clusterDoSlots("DELSLOTS", slots.Intersect(assigned))
}
