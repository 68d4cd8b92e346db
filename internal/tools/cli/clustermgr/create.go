package clustermgr

import (
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
)

// create joins empty nodes into a cluster.
//
// It plans the whole layout and shows it first. The nodes change only after the user has approved.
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
	approved := func(question string) bool { return c.options.Yes || c.confirm(question) }
	count := len(c.nodes) / (replicas + 1)
	if count < minPrimaries {
		c.say(step, "Requested to create a cluster with %d primaries and %d replicas per primary.", count, replicas)
		const question = " cluster requires at least 3 primary nodes for automatic failover. Are you sure?"
		if !approved(c.session.Names.Product() + question) {
			return session.ErrReported
		}
	}

	plan := creation{cluster: c}
	plan.propose(count)
	if !approved("Can I set the above configuration?") {
		return nil
	}
	if err := plan.apply(); err != nil {
		return err
	}
	if inspect(c, c.nodes) > 0 {
		return session.ErrReported
	}
	return awaitService(c.nodes...)
}

// creation is the plan for a new cluster. The planned slots are in the Slots of its nodes.
type creation struct {
	*cluster
	pairs []pairing
}

// propose plans and prints a layout with count primaries. It sends nothing.
func (c *creation) propose(count int) {
	c.say(step, ">>> Performing hash slots allocation on %d node(s)...", len(c.nodes))
	primaries, pairs := place(c.nodes, count, c.options.Replicas)
	c.pairs = pairs
	for i, run := range splitSlots(count) {
		c.say(plain, "Primary[%d] -> Slots %d - %d", i, run.First, run.Last)
		primaries[i].Slots = slotRange(run.First, run.Last)
	}
	for i, p := range pairs {
		if i == count*c.options.Replicas {
			c.say(plain, "Adding extra replicas...")
		}
		c.say(plain, "Adding replica %s to %s", p.replica, p.primary)
	}
	c.spreadReplicas()

	for _, n := range c.nodes {
		if i := slices.IndexFunc(pairs, func(p pairing) bool { return p.replica == n }); i >= 0 {
			c.say(plain, "S: %s %s\n   replicates %s", n.ID, n, pairs[i].primary.ID)
		} else {
			c.show(n, "")
		}
	}
}

// spreadReplicas tries to put the nodes of each shard on different hosts, and says how well that went.
func (c *creation) spreadReplicas() {
	if affinityCost(c.pairs) == 0 {
		return
	}
	c.say(step, ">>> Trying to optimize replicas allocation for anti-affinity")
	switch cost := spread(c.pairs); {
	case cost == 0:
		c.say(good, "[OK] Perfect anti-affinity obtained!")
	case cost >= sameHostCost:
		c.say(warning, "[WARNING] Some replicas are in the same host as their primary")
	default:
		c.say(warning, "[WARNING] Some replicas of the same primary are in the same host")
	}
}

// apply gives the nodes their slots, joins them, and attaches the replicas.
//
// The order matters. A node accepts SET-CONFIG-EPOCH only while it knows no other node, and REPLICATE only once it
// knows the primary.
func (c *creation) apply() error {
	for _, n := range c.nodes {
		if err := n.clusterDoSlots("ADDSLOTS", n.Slots); err != nil {
			return err
		}
	}
	c.say(step, ">>> Nodes configuration updated")

	c.say(step, ">>> Assign a different config epoch to each node")
	for i, n := range c.nodes {
		_ = n.clusterDo("SET-CONFIG-EPOCH %d", i+1) // a node that was reset keeps its epoch; the bus resolves ties
	}

	c.say(step, ">>> Sending CLUSTER MEET messages to join the cluster")
	for _, n := range c.nodes[1:] {
		if err := meet(n, c.nodes[0]); err != nil {
			return err
		}
	}
	if err := awaitJoin(c.cluster); err != nil {
		return err
	}

	for _, p := range c.pairs {
		if err := p.replica.clusterDo("REPLICATE %s", p.primary.ID); err != nil {
			return err
		}
	}
	return c.awaitGossip()
}

// minPrimaries is the least number of primaries of which a majority survives the loss of one.
const minPrimaries = 3
