package clustermgr

import "slices"

// deleteNode removes a node that has no slots, even one that is down.
//
// The other nodes forget it first. Then it is reset, if it can be reached, so that it forgets them too.
func deleteNode(c *cluster, args []string) error {
	member, err := nodeAt(args[0])
	if err != nil {
		return err
	}
	id := args[1]
	c.say(step, ">>> Removing node %s from cluster %s", id, member)
	if err := c.load(args[0]); err != nil {
		return err
	}

	removed := find(slices.Concat(c.nodes, c.down), id)
	switch {
	case removed == nil:
		return failf("[ERR] No such node ID %s", id)
	case !removed.Slots.Empty():
		return failf("[ERR] Node %s is not empty! Reshard data away and try again.", removed)
	case removed.isPrimary() && len(removed.openSlots(importing)) > 0: // the node may have the only copy of some keys
		return failf("[ERR] Node %s is importing a slot. Run --cluster fix and try again.", removed)
	}

	c.say(step, ">>> Sending CLUSTER FORGET messages to the cluster...")
	if err := forget(c, removed); err != nil {
		return err
	}
	if slices.Contains(c.down, removed) {
		c.say(warning, ">>> WARNING: Could not connect to node %s, unable to send CLUSTER RESET.", removed)
	} else {
		c.say(step, ">>> Sending CLUSTER RESET SOFT to the deleted node.")
		if err := removed.clusterDo("RESET SOFT"); err != nil {
			return err
		}
	}
	c.say(good, "[OK] Node %s removed from the cluster.", id)
	return nil
}

// forget finds other primaries for the replicas of a removed node, and takes it out of all tables.
func forget(c *cluster, removed *node) error {
	for _, n := range except(c.down, removed) {
		c.say(warning, ">>> Skipping unreachable node %s. "+
			"It may need manual reconfiguration when it comes back online.", n)
	}
	for _, n := range c.replicasOf(removed) {
		primary, err := withFewestReplicas(c, except(c.primaries(), removed))
		if err != nil {
			return err
		}
		c.say(step, ">>> %s as replica of %s", n, primary)
		if err := n.clusterDo("REPLICATE %s", primary.ID); err != nil {
			return err
		}
		// The next choice has to count this replica, or all would go to the same primary.
		n.Primary = primary.ID
	}
	return each(except(c.nodes, removed), func(n *node) error {
		err := n.clusterDo("FORGET %s", removed.ID)
		if refusal(err) == "ERR Unknown node "+removed.ID { // already forgotten through gossip
			return nil
		}
		return err
	})
}
