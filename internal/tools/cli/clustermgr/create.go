package clustermgr

import (
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
)

func create(c *cluster, addresses []string) error {
	for _, address := range addresses {
		n, err := nodeAt(address)
		if err != nil {
			return fmt.Errorf("Invalid address format: %s", address)
		}
		if err := admit(c, n); err != nil {
			return err
		}
	}
	replicas := c.options.Replicas
	if replicas < 0 || replicas >= len(c.nodes) || len(c.nodes) > hashslot.Slots {
		return failf("[ERR] Can't create a cluster of %d node(s) with %d replicas per primary.", len(c.nodes), replicas)
	}
	count := len(c.nodes) / (replicas + 1)
	if count < 3 {
		c.say(step, "Requested to create a cluster with %d primaries and %d replicas per primary.", count, replicas)
		if !c.options.Yes && !c.confirm("Valkey cluster requires at least 3 primary nodes for automatic failover. Are you sure?") {
			return session.ErrReported
		}
	}
	pairs := propose(c, count)
	if !c.options.Yes && !c.confirm("Can I set the above configuration?") {
		return nil
	}
	if err := assemble(c, pairs); err != nil {
		return err
	}
	if inspect(c, c.nodes) > 0 {
		return session.ErrReported
	}
	return awaitService(c.nodes...)
}

// propose shows a layout with count primaries. It notes their slots in the nodes, and sends nothing.
func propose(c *cluster, count int) []pairing {
	c.say(step, ">>> Performing hash slots allocation on %d node(s)...", len(c.nodes))
	primaries, pairs := place(c.nodes, count, c.options.Replicas)
	for i, run := range splitSlots(count) {
		c.say(plain, "Primary[%d] -> Slots %d - %d", i, run.First, run.Last)
		primaries[i].Slots = span(run.First, run.Last)
	}
	for i, p := range pairs {
		if i == count*c.options.Replicas {
			c.say(plain, "Adding extra replicas...")
		}
		c.say(plain, "Adding replica %s to %s", p.replica, p.primary)
	}
	if crowding(pairs) > 0 {
		c.say(step, ">>> Trying to optimize replicas allocation for anti-affinity")
		switch cost := spread(pairs); {
		case cost == 0:
			c.say(good, "[OK] Perfect anti-affinity obtained!")
		case cost >= besidePrimary:
			c.say(warning, "[WARNING] Some replicas are in the same host as their primary")
		default:
			c.say(warning, "[WARNING] Some replicas of the same primary are in the same host")
		}
	}
	for _, n := range c.nodes {
		if i := slices.IndexFunc(pairs, func(p pairing) bool { return p.replica == n }); i >= 0 {
			c.say(plain, "S: %s %s\n   replicates %s", n.ID, n, pairs[i].primary.ID)
		} else {
			c.show(n, "")
		}
	}
	return pairs
}

func assemble(c *cluster, pairs []pairing) error {
	if err := each(c.nodes, func(n *node) error { return n.orderSlots("ADDSLOTS", n.Slots) }); err != nil {
		return err
	}
	c.say(step, ">>> Nodes configuration updated")
	c.say(step, ">>> Assign a different config epoch to each node")
	for i, n := range c.nodes {
		_ = n.order("SET-CONFIG-EPOCH %d", i+1) // a node that was reset keeps its epoch; the bus resolves ties
	}
	c.say(step, ">>> Sending CLUSTER MEET messages to join the cluster")
	if err := each(c.nodes[1:], func(n *node) error { return meet(n, c.nodes[0]) }); err != nil {
		return err
	}
	if err := awaitJoin(c); err != nil {
		return err
	}
	for _, p := range pairs {
		if err := p.replica.order("REPLICATE %s", p.primary.ID); err != nil {
			return err
		}
	}
	return c.settle()
}
