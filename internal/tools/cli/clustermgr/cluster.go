package clustermgr

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
)

const (
	pollInterval = 50 * time.Millisecond
	// maxPolls is how many polls a change may take to reach all nodes. A minute is eight rounds
	// of pings at the default cluster-node-timeout.
	maxPolls = int(time.Minute / pollInterval)
	// loginTimeout gives up on a node whose host is gone or whose process hangs, unless -t is set.
	loginTimeout = 30 * time.Second
)

// cluster is what one run knows about the nodes.
type cluster struct {
	console
	options Options
	nodes   []*node // reachable nodes, starting with the one on the command line
	down    []*node
	conns   []*client.Conn

	needsBus bool // the subcommand is one of needBus
}

func (c *cluster) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// endpoint says how to reach n with the login of the command line, in database 0 and RESP2.
func (c *cluster) endpoint(n *node) client.Endpoint {
	e := c.session.Endpoint.At(n.String())
	e.Announced = n.Address.Hostname
	if len(c.nodes) > 0 {
		e.SeedHost = c.nodes[0].host
	}
	e.DB = 0
	e.RESP3 = false
	e.DialTimeout = cmp.Or(e.DialTimeout, loginTimeout)
	return e
}

// login connects to a server, and reports whether it is in cluster mode.
func (c *cluster) login(n *node, e client.Endpoint) (clustered bool, err error) {
	socket, err := e.Dial(context.Background())
	if err != nil {
		product := c.session.Names.Product()
		return false, fmt.Errorf("Could not connect to %s at %s: %s", product, n, session.Reason(err))
	}
	n.conn = client.NewConn(socket)
	c.conns = append(c.conns, n.conn)
	_ = socket.SetDeadline(clock.Deadline(e.DialTimeout)) // the next write reports a broken socket
	defer socket.SetDeadline(time.Time{})

	for _, command := range e.Login() {
		if _, err := n.do(command...); err != nil {
			return false, err
		}
	}

	fields, err := n.info("INFO", "cluster")
	if reply := refusal(err); reply != "" {
		err = failf("[ERR] Node %s %s", n, reply)
	}
	return fields.Int("cluster_enabled") == 1, err
}

// connect logs in to a node and reads its table.
func (c *cluster) connect(n *node) error {
	clustered, err := c.login(n, c.endpoint(n))
	if err != nil {
		return err
	}
	if !clustered {
		return failf("[ERR] Node %s is not configured as a cluster node.", n)
	}
	if c.needsBus && n.inGroup() {
		return failf("[ERR] Node %s is a member of a quorum group. To add or remove shards, use sigrun quorum shards. "+
			"To move slots, use CLUSTER MIGRATESLOTS.", n)
	}
	return n.refresh()
}

// load connects to the node at address, and to all that it knows.
func (c *cluster) load(address string) error {
	first, err := nodeAt(address)
	if err != nil {
		return err
	}
	if err := c.connect(first); err != nil {
		return err
	}

	c.nodes = []*node{first}
	if err := c.bypassRelay(); err != nil {
		return err
	}
	for _, line := range first.table {
		if line.Flags.Any(wire.Myself | wire.Handshake) {
			continue
		}
		n := &node{Node: line, host: line.Address.IP, port: line.Address.Port}
		answers := c.tryConnect(n) && n.ID == line.ID // another server may have taken its address
		if answers && !line.Flags.Any(wire.Failed) {
			c.nodes = append(c.nodes, n)
		} else {
			n.Node = line
			c.down = append(c.down, n)
		}
	}

	for _, n := range c.nodes {
		if n.Primary != "" && find(c.nodes, n.Primary) == nil {
			c.say(warning, "*** WARNING: %s claims to be replica of unknown node ID %s.", n, n.Primary)
		}
	}
	return nil
}

// bypassRelay replaces the first node by the member that has answered for it. A follower of a quorum group relays
// questions to its leader, but may redirect commands with keys. A member without a leader has only a stale view.
func (c *cluster) bypassRelay() error {
	first := c.nodes[0]
	fields, _ := first.info("INFO", "quorum") // the next command reports a broken connection
	if outage := fields.GroupOutage(); outage != "" {
		return failf("[ERR] Node %s: %s", first, outage)
	}
	member := &node{Node: first.Node, host: first.Address.IP, port: first.Address.Port}
	mayBeRelayed := fields["quorum_state"] != "" && member.String() != first.String()
	if mayBeRelayed && c.connect(member) == nil { // behind a forwarded port, only the first address works
		c.nodes[0] = member
	}
	return nil
}

// tryConnect reports whether n answers. It prints why not.
func (c *cluster) tryConnect(n *node) bool {
	if n.port == 0 || n.Flags.Any(wire.NoAddress) {
		return false
	}
	err := c.connect(n)
	c.session.Report(err)
	return err == nil
}

func (c *cluster) refresh() error { return each(c.nodes, (*node).refresh) }

func (c *cluster) primaries() []*node { return filter(c.nodes, (*node).isPrimary) }

func (c *cluster) replicasOf(primary *node) []*node {
	return filter(c.nodes, func(n *node) bool { return n.Primary == primary.ID })
}

// owners returns the primaries that claim the slot.
func (c *cluster) owners(slot int) []*node {
	return filter(c.nodes, func(n *node) bool { return n.isPrimary() && n.Slots.Has(slot) })
}

// uncovered returns the slots that no reachable node claims.
func (c *cluster) uncovered() *hashslot.SlotSet {
	slots := slotRange(0, hashslot.Slots-1)
	for _, n := range c.primaries() {
		slots = slots.Without(n.Slots)
	}
	return slots
}

// consistent reports whether all tables give the slots to the same nodes.
func (c *cluster) consistent() bool {
	want := c.nodes[0].layout()
	return !slices.ContainsFunc(c.nodes, func(n *node) bool { return !maps.Equal(n.layout(), want) })
}

// unaware returns the nodes that do not know n, or not in its present role.
func (c *cluster) unaware(n *node) []*node {
	return filter(c.nodes, func(other *node) bool {
		line, known := other.viewOf(n)
		return !known || line.Primary != n.Primary || !line.Flags.Any(wire.Primary|wire.Replica)
	})
}

// awaitAgreement waits until all nodes know each other's roles and slots. It reports false if that takes too long.
func (c *cluster) awaitAgreement() (bool, error) {
	unknownToSome := func(n *node) bool { return len(c.unaware(n)) > 0 }
	return poll(func() (bool, error) {
		err := c.refresh()
		return c.consistent() && !slices.ContainsFunc(c.nodes, unknownToSome), err
	})
}

// awaitGossip lets a change spread, so that the next command of a script finds a healthy cluster.
func (c *cluster) awaitGossip() error {
	agreed, err := c.awaitAgreement()
	if err == nil && !agreed {
		c.say(warning, "[WARNING] The change has not reached all nodes yet.")
	}
	return err
}

// awaitService waits until the nodes have left the state CLUSTERDOWN.
func awaitService(nodes ...*node) error {
	return each(nodes, func(n *node) error {
		up, err := poll(func() (bool, error) {
			fields, err := n.info("CLUSTER", "INFO")
			return fields["cluster_state"] == "ok", err
		})
		if err == nil && !up {
			return failf("[ERR] Node %s still says that the cluster is down.", n)
		}
		return err
	})
}

// poll calls done until it is true or fails. It returns false after maxPolls calls.
func poll(done func() (bool, error)) (bool, error) {
	for range maxPolls {
		if ok, err := done(); ok || err != nil {
			return ok, err
		}
		clock.Sleep(pollInterval)
	}
	return false, nil
}

// show describes a node.
func (c *cluster) show(n *node, indent string) {
	letter := "M"
	if !n.isPrimary() {
		letter = "S"
	}
	c.say(plain, "%s%s: %s %s", indent, letter, n.ID, n)
	c.say(plain, "%s   slots:%s (%d slots) %s", indent, bracketed(n.Slots), n.Slots.Len(), n.role())
	if n.Primary != "" {
		c.say(plain, "%s   replicates %s", indent, n.Primary)
	} else if replicas := len(c.replicasOf(n)); replicas > 0 {
		c.say(plain, "%s   %d additional replica(s)", indent, replicas)
	}
}
