package clustermgr

import (
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/deployment"
)

// info prints the counts, and fails if they lack the keys of a primary that is down.
func info(c *cluster) error {
	if err := printCounts(c); err != nil {
		return err
	}
	if missed := filter(c.down, func(n *node) bool { return !n.Slots.Empty() }); len(missed) > 0 {
		return fmt.Errorf("[ERR] The counts lack %s. Down: %s.", deployment.DescribeSlots(c.uncovered()), list(missed))
	}
	return nil
}

// printCounts prints each primary's keys, slots and replicas.
func printCounts(c *cluster) error {
	var total int64
	for _, n := range c.primaries() {
		keyspace, err := n.info("INFO", "keyspace")
		if err != nil {
			return err
		}
		total += keyspace.Keys()
		c.say(plain, "%s (%.8s...) -> %d keys | %d slots | %d replicas.",
			n, n.ID, keyspace.Keys(), n.Slots.Len(), len(c.replicasOf(n)))
	}
	c.say(good, "[OK] %d keys in %d primaries.", total, len(c.primaries()))
	c.say(plain, "%.2f keys per slot on average.", float64(total)/hashslot.Slots)
	return nil
}

// check prints the same as info, and fails if the cluster has a problem.
func check(c *cluster) error {
	if err := printCounts(c); err != nil {
		return err
	}
	problems := inspect(c, c.nodes)
	in := inspection{cluster: c}
	shared, err := in.sharedSlots()
	if err != nil {
		return err
	}
	if problems > 0 || len(shared) > 0 {
		return session.ErrReported
	}
	return nil
}

// inspection reports on a cluster's health, and counts the problems.
type inspection struct {
	*cluster
	problems int
}

// inspect describes the nodes in shown, runs the checks that need only the nodes' tables, and counts the problems.
func inspect(c *cluster, shown []*node) (problems int) {
	in := &inspection{cluster: c}
	in.agreement(shown)
	in.openSlots()
	in.coverage()
	return in.problems
}

func (in *inspection) problem(format string, args ...any) {
	in.problems++
	in.say(bad, format, args...)
}

// agreement checks that all nodes give the slots to the same owners.
func (in *inspection) agreement(shown []*node) {
	in.say(step, ">>> Performing Cluster Check (using node %s)", in.nodes[0])
	for _, n := range shown {
		in.show(n, "")
	}
	if in.consistent() {
		in.say(good, "[OK] All nodes agree about slots configuration.")
	} else {
		in.problem("[ERR] Nodes don't agree about configuration!")
	}
}

// openSlots reports and returns the slots that some node is migrating or importing.
func (in *inspection) openSlots() []int {
	in.say(step, ">>> Check for open slots...")
	var open []int
	for _, n := range in.nodes {
		for _, d := range []direction{migrating, importing} {
			if slots := slices.Sorted(maps.Keys(n.openSlots(d))); len(slots) > 0 {
				in.problem("[WARNING] Node %s has slots in %s state %s.", n, d, list(slots))
				open = append(open, slots...)
			}
		}
	}
	slices.Sort(open)
	open = slices.Compact(open)
	if len(open) > 0 {
		in.say(bad, "[WARNING] The following slots are open: %s.", list(open))
	}
	return open
}

// coverage checks that each slot has an owner.
func (in *inspection) coverage() {
	in.say(step, ">>> Check slots coverage...")
	if in.uncovered().Empty() {
		in.say(good, "[OK] All %d slots covered.", hashslot.Slots)
	} else {
		in.problem("[ERR] Not all %d slots are covered by nodes.\n", hashslot.Slots)
	}
}

// sharedSlots returns the slots that several primaries claim or have keys of, if the options
// ask for that search.
func (in *inspection) sharedSlots() (shared []int, err error) {
	if !in.options.SearchOwners {
		return nil, nil
	}
	in.say(step, ">>> Check for multiple slot owners...")
	allSlots := slices.Collect(slotRange(0, hashslot.Slots-1).All())
	holders, err := keyHolders(in.primaries(), allSlots...)
	if err != nil {
		return nil, err
	}

	for slot := range hashslot.Slots {
		involved := filter(in.nodes, func(n *node) bool {
			return n.Slots.Has(slot) || slices.Contains(holders[slot], n)
		})
		if len(involved) > 1 {
			shared = append(shared, slot)
			in.problem("[WARNING] Slot %d has %d owners:", slot, len(involved))
			for _, n := range involved {
				in.say(bad, "    %s", n)
			}
		}
	}
	if len(shared) == 0 {
		in.say(good, "[OK] No multiple owners found.")
	}
	return shared, nil
}

// keyHolders returns for each slot the nodes that have keys of it. The first has the most.
func keyHolders(nodes []*node, slots ...int) (map[int][]*node, error) {
	holders := map[int][]*node{}
	most := make([]int64, len(slots))
	for _, n := range nodes {
		counts, err := n.countKeys(slots)
		if err != nil {
			return nil, err
		}
		for i, slot := range slots {
			if counts[i] > most[i] {
				most[i] = counts[i]
				holders[slot] = slices.Insert(holders[slot], 0, n)
			} else if counts[i] > 0 {
				holders[slot] = append(holders[slot], n)
			}
		}
	}
	return holders, nil
}
