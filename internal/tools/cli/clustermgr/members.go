package clustermgr

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"sigrun/internal/tools/cli/session"
)

var errNoPrimary error = failure{errors.New("[ERR] Could not find a reachable primary node.")}

// admit connects to a node that is to join, and lists it if it is empty.
func admit(c *cluster, n *node) error {
	if err := c.connect(n); err != nil {
		return err
	}
	switch keyspace, err := n.info("INFO", "keyspace"); {
	case err != nil:
		return err
	case len(n.table) > 1 || keyspace.Keys() > 0:
		return failf("[ERR] Node %s is not empty. Either the node already knows other nodes (check with CLUSTER NODES) "+
			"or contains some key in database 0.", n)
	case !n.Slots.Empty():
		return failf("[ERR] Node %s already has slots. CLUSTER RESET clears them.", n)
	case find(c.nodes, n.ID) != nil:
		return failf("[ERR] Node %s has the same ID as %s.", n, find(c.nodes, n.ID))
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
	return n.order("MEET %s %d %d", ip, member.port, member.Address.BusPort)
}

// awaitJoin waits without a limit, so that the operator can open a firewall meanwhile.
func awaitJoin(c *cluster) error {
	c.say(plain, "Waiting for the cluster to join")
	for {
		if agreed, err := c.agree(); agreed || err != nil {
			c.say(plain, "")
			return err
		}
		strangers := filter(c.nodes, func(n *node) bool { return len(c.unaware(n)) > 0 })
		c.say(bad, "Warning: %d node(s) may be unreachable", len(strangers))
		for _, n := range strangers {
			c.say(bad, " - The port %d of node %s may be unreachable from:\n   %s", n.Address.BusPort, n.host, list(c.unaware(n)))
		}
		c.say(bad, "Cluster bus ports must be reachable by every node.")
	}
}

// neediest returns the candidate with the fewest replicas.
func neediest(c *cluster, candidates []*node) (*node, error) {
	if len(candidates) == 0 {
		return nil, errNoPrimary
	}
	return slices.MinFunc(candidates, func(a, b *node) int { return len(c.replicasOf(a)) - len(c.replicasOf(b)) }), nil
}

func addNode(c *cluster, args []string) error {
	n, errNew := nodeAt(args[0])
	member, errMember := nodeAt(args[1])
	if err := cmp.Or(errNew, errMember); err != nil {
		return err
	}
	c.say(step, ">>> Adding node %s to cluster %s", n, member)
	if err := c.load(args[1]); err != nil {
		return err
	}
	if inspect(c, c.nodes) > 0 {
		return session.ErrReported
	}
	primary, err := choosePrimary(c)
	if err != nil {
		return err
	}
	err = admit(c, n)
	if n.conn == nil {
		c.say(bad, "[ERR] Sorry, can't connect to node %s", n)
	}
	if err == nil && primary == nil {
		err = copyFunctions(c, n)
	}
	if err == nil {
		err = join(c, n, primary)
	}
	if err == nil {
		c.say(good, "[OK] New node added correctly.")
	}
	return err
}

// choosePrimary returns the node that a new one is to replicate, or nil.
func choosePrimary(c *cluster) (*node, error) {
	switch id := c.options.PrimaryID; {
	case !c.options.AsReplica:
		return nil, nil
	case find(c.primaries(), id) != nil:
		return find(c.nodes, id), nil
	case id != "":
		return nil, failf("[ERR] No such primary ID %s", id)
	}
	primary, err := neediest(c, c.primaries())
	if err == nil {
		c.say(plain, "Automatically selected primary %s", primary)
	}
	return primary, err
}

// join brings n into the cluster, as a replica unless primary is nil.
func join(c *cluster, n, primary *node) error {
	c.say(step, ">>> Send CLUSTER MEET to node %s to make it join the cluster.", n)
	if err := meet(n, c.nodes[0]); err != nil {
		return err
	}
	if err := introduce(c, n); err != nil {
		return err
	}
	if primary != nil {
		if err := awaitJoin(c); err != nil {
			return err
		}
		c.say(step, ">>> Configure node as replica of %s.", primary)
		if err := n.order("REPLICATE %s", primary.ID); err != nil {
			return err
		}
	}
	if err := c.settle(); err != nil {
		return err
	}
	return awaitService(n)
}

// introduce has the members meet n if gossip does not spread it soon. They ignore gossip
// about a node that they have just been told to forget.
func introduce(c *cluster, n *node) error {
	var waited time.Duration
	_, err := poll(func() (bool, error) {
		if err := c.refresh(); err != nil || len(c.unaware(n)) == 0 {
			return true, err
		}
		seen, known := c.nodes[0].viewOf(n)
		waited += pollInterval
		if !known || waited < 3*time.Second {
			return false, nil
		}
		return true, each(c.unaware(n), func(member *node) error {
			return member.order("MEET %s %d %d", seen.Address.IP, seen.Address.Port, seen.Address.BusPort)
		})
	})
	return err
}

func copyFunctions(c *cluster, n *node) error {
	c.say(step, ">>> Getting functions from cluster")
	dump, err := c.nodes[0].do("FUNCTION", "DUMP")
	if dump.Err != nil {
		c.say(step, ">>> Failed retrieving Functions from the cluster, skip this step (error = '%v')", dump.Err)
		return nil
	} else if err != nil {
		return err
	}
	c.say(step, ">>> Send FUNCTION LIST to %s to verify there is no functions in it", n)
	if libraries, err := n.do("FUNCTION", "LIST"); err != nil {
		return err
	} else if len(libraries.Elems) > 0 {
		return failf(">>> New node already contains functions and can not be added to the cluster. Use FUNCTION FLUSH and try again.")
	}
	c.say(step, ">>> Send FUNCTION RESTORE to %s", n)
	_, err = n.do("FUNCTION", "RESTORE", dump.Text)
	if strings.Contains(refusal(err), "payload version") {
		return loadFunctions(c.nodes[0], n)
	}
	return err
}

// loadFunctions copies the libraries as code, for a node that cannot read the other's payloads.
func loadFunctions(from, to *node) error {
	libraries, err := from.do("FUNCTION", "LIST", "WITHCODE")
	if err != nil {
		return err
	}
	for _, library := range libraries.Elems {
		if _, err := to.do("FUNCTION", "LOAD", library.Field("library_code").Text); err != nil {
			return err
		}
	}
	return nil
}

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
	leaver := find(slices.Concat(c.nodes, c.down), id)
	switch {
	case leaver == nil:
		return failf("[ERR] No such node ID %s", id)
	case !leaver.Slots.Empty():
		return failf("[ERR] Node %s is not empty! Reshard data away and try again.", leaver)
	case leaver.isPrimary() && len(leaver.openSlots(importing)) > 0: // it may have the only copy of some keys
		return failf("[ERR] Node %s is importing a slot. Run --cluster fix and try again.", leaver)
	}
	c.say(step, ">>> Sending CLUSTER FORGET messages to the cluster...")
	if err := forget(c, leaver); err != nil {
		return err
	}
	if slices.Contains(c.down, leaver) {
		c.say(warning, ">>> WARNING: Could not connect to node %s, unable to send CLUSTER RESET.", leaver)
	} else {
		c.say(step, ">>> Sending CLUSTER RESET SOFT to the deleted node.")
		if err := leaver.order("RESET SOFT"); err != nil {
			return err
		}
	}
	c.say(good, "[OK] Node %s removed from the cluster.", id)
	return nil
}

// forget finds other primaries for the leaver's replicas, and takes it out of all tables.
func forget(c *cluster, leaver *node) error {
	for _, n := range except(c.down, leaver) {
		c.say(warning, ">>> Skipping unreachable node %s. It may need manual reconfiguration when it comes back online.", n)
	}
	for _, n := range c.replicasOf(leaver) {
		primary, err := neediest(c, except(c.primaries(), leaver))
		if err != nil {
			return err
		}
		c.say(step, ">>> %s as replica of %s", n, primary)
		if err := n.order("REPLICATE %s", primary.ID); err != nil {
			return err
		}
		n.Primary = primary.ID
	}
	return each(except(c.nodes, leaver), func(n *node) error {
		if err := n.order("FORGET %s", leaver.ID); refusal(err) != "ERR Unknown node "+leaver.ID {
			return err
		}
		return nil
	})
}
