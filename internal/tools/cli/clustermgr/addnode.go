package clustermgr

import (
	"cmp"
	"strings"
	"time"

	"sigrun/internal/tools/cli/session"
)

// addNode adds an empty node, as a primary without slots or as a replica.
//
// It checks the cluster and the newcomer before it changes either. Function libraries do not spread through a cluster
// by themselves, so a new primary gets a copy before it joins.
func addNode(c *cluster, args []string) error {
	newcomer, newcomerErr := nodeAt(args[0])
	member, memberErr := nodeAt(args[1])
	if err := cmp.Or(newcomerErr, memberErr); err != nil {
		return err
	}
	c.say(step, ">>> Adding node %s to cluster %s", newcomer, member)
	if err := c.load(args[1]); err != nil {
		return err
	}
	if inspect(c, c.nodes) > 0 {
		return session.ErrReported
	}

	a := addition{cluster: c, newcomer: newcomer}
	if err := a.choosePrimary(); err != nil {
		return err
	}
	if err := admit(c, newcomer); err != nil {
		if newcomer.conn == nil {
			c.say(bad, "[ERR] Sorry, can't connect to node %s", newcomer)
		}
		return err
	}
	if a.primary == nil { // a replica gets the functions from its primary
		if err := a.copyFunctions(); err != nil {
			return err
		}
	}
	if err := a.join(); err != nil {
		return err
	}
	c.say(good, "[OK] New node added correctly.")
	return nil
}

// addition brings one node into a cluster.
type addition struct {
	*cluster
	newcomer *node
	primary  *node // the node that newcomer will replicate; nil if none
}

// choosePrimary picks the node that the newcomer is to replicate, if the options ask for a replica.
func (a *addition) choosePrimary() (err error) {
	if !a.options.AsReplica {
		return nil
	}
	if id := a.options.PrimaryID; id != "" {
		a.primary = find(a.primaries(), id)
		if a.primary == nil {
			return failf("[ERR] No such primary ID %s", id)
		}
		return nil
	}
	if a.primary, err = withFewestReplicas(a.cluster, a.primaries()); err != nil {
		return err
	}
	a.say(plain, "Automatically selected primary %s", a.primary)
	return nil
}

// join returns when all members know the newcomer in its role, and it serves clients.
func (a *addition) join() error {
	a.say(step, ">>> Send CLUSTER MEET to node %s to make it join the cluster.", a.newcomer)
	if err := meet(a.newcomer, a.nodes[0]); err != nil {
		return err
	}
	if err := a.ensureKnown(); err != nil {
		return err
	}

	if a.primary != nil {
		// A node can replicate only a primary that it knows.
		if err := awaitJoin(a.cluster); err != nil {
			return err
		}
		a.say(step, ">>> Configure node as replica of %s.", a.primary)
		if err := a.newcomer.clusterDo("REPLICATE %s", a.primary.ID); err != nil {
			return err
		}
	}
	if err := a.awaitGossip(); err != nil {
		return err
	}
	return awaitService(a.newcomer)
}

// ensureKnown has the members meet the newcomer if gossip does not tell them soon. They ignore gossip about a node that
// they have just been told to forget.
func (a *addition) ensureKnown() error {
	const gossipTime = 3 * time.Second
	var waited time.Duration
	_, err := poll(func() (bool, error) {
		if err := a.refresh(); err != nil {
			return false, err
		}
		unaware := a.unaware(a.newcomer)
		if len(unaware) == 0 {
			return true, nil
		}

		line, known := a.nodes[0].viewOf(a.newcomer)
		waited += pollInterval
		if !known || waited < gossipTime {
			return false, nil
		}
		at := line.Address
		meetNewcomer := func(n *node) error { return n.clusterDo("MEET %s %d %d", at.IP, at.Port, at.BusPort) }
		return true, each(unaware, meetNewcomer)
	})
	return err
}

// copyFunctions gives the newcomer the function libraries of the first node.
func (a *addition) copyFunctions() error {
	from, to := a.nodes[0], a.newcomer
	a.say(step, ">>> Getting functions from cluster")
	dump, err := from.do("FUNCTION", "DUMP")
	if dump.Err != nil {
		a.say(step, ">>> Failed retrieving Functions from the cluster, skip this step (error = '%v')", dump.Err)
		return nil
	}
	if err != nil {
		return err
	}

	a.say(step, ">>> Send FUNCTION LIST to %s to verify there is no functions in it", to)
	libraries, err := to.do("FUNCTION", "LIST")
	if err != nil {
		return err
	}
	if len(libraries.Elems) > 0 {
		return failf(">>> New node already contains functions and can not be added to the cluster. " +
			"Use FUNCTION FLUSH and try again.")
	}

	a.say(step, ">>> Send FUNCTION RESTORE to %s", to)
	_, err = to.do("FUNCTION", "RESTORE", dump.Text)
	if strings.Contains(refusal(err), "payload version") {
		return loadFunctions(from, to)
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
