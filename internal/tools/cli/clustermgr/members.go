package clustermgr

import (
	"errors"
	"net"
	"slices"
)

var errNoPrimary error = failure{errors.New("[ERR] Could not find a reachable primary node.")}

// admit connects to a node that is to join, and lists it if it is empty.
func admit(c *cluster, n *node) error {
	if err := c.connect(n); err != nil {
		return err
	}
	keyspace, err := n.info("INFO", "keyspace")
	if err != nil {
		return err
	}

	if len(n.table) > 1 || keyspace.Keys() > 0 {
		return failf("[ERR] Node %s is not empty. Either the node already knows other nodes "+
			"(check with CLUSTER NODES) or contains some key in database 0.", n)
	}
	if !n.Slots.Empty() {
		return failf("[ERR] Node %s already has slots. CLUSTER RESET clears them.", n)
	}
	if twin := find(c.nodes, n.ID); twin != nil {
		return failf("[ERR] Node %s has the same ID as %s.", n, twin)
	}
	c.nodes = append(c.nodes, n)
	return nil
}

// meet introduces n to a member. MEET takes no host names, so it uses the address that we reached.
func meet(n, member *node) error {
	ip, _, err := net.SplitHostPort(member.conn.Socket.RemoteAddr().String())
	if err != nil {
		return err
	}
	return n.clusterDo("MEET %s %d %d", ip, member.port, member.Address.BusPort)
}

// awaitJoin waits without a limit, so that the operator can open a firewall meanwhile.
func awaitJoin(c *cluster) error {
	c.say(plain, "Waiting for the cluster to join")
	for {
		if agreed, err := c.awaitAgreement(); agreed || err != nil {
			c.say(plain, "")
			return err
		}
		strangers := filter(c.nodes, func(n *node) bool { return len(c.unaware(n)) > 0 })
		c.say(bad, "Warning: %d node(s) may be unreachable", len(strangers))
		for _, n := range strangers {
			c.say(bad, " - The port %d of node %s may be unreachable from:\n   %s",
				n.Address.BusPort, n.host, list(c.unaware(n)))
		}
		c.say(bad, "Cluster bus ports must be reachable by every node.")
	}
}

// withFewestReplicas returns the candidate with the fewest replicas.
func withFewestReplicas(c *cluster, candidates []*node) (*node, error) {
	if len(candidates) == 0 {
		return nil, errNoPrimary
	}
	byReplicas := func(a, b *node) int { return len(c.replicasOf(a)) - len(c.replicasOf(b)) }
	return slices.MinFunc(candidates, byReplicas), nil
}
