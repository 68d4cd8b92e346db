package harness

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
)

// ShardKeys has a key for each shard of a Cluster with three. With two shards, "b" and "c" are in the first.
var ShardKeys = []string{"b", "c", "a"}

// The fields of a line of CLUSTER NODES that the harness reads.
const (
	fieldID       = 0
	fieldPingSent = 4
	fieldPongSeen = 5
)

// Cluster is a cluster with its primaries first. Node i belongs to shard i%Shards. A test that changes roles or
// members by itself updates the fields.
type Cluster struct {
	Nodes  []*Node
	Shards int
}

// StartClusterNode starts a server in cluster mode, which has no slots and knows no other node.
func StartClusterNode(t testing.TB, k Kind, settings ...string) *Node {
	t.Helper()
	k = k.withDefaults(
		"cluster-allow-replica-migration no",
		"repl-diskless-sync-delay 0",
		"repl-ping-replica-period 1", // a replica whose offset is still 0 counts as loading
	)
	if k.IsRedis() {
		k = k.withDefaults("cluster-node-timeout 30000") // Redis always pings at half this timeout
	} else {
		k = k.withDefaults(
			"cluster-node-timeout 600000",
			"cluster-ping-interval 200",
			"cluster-manual-failover-timeout 60000",
			"repl-timeout 3600",
		)
	}

	busPort := FreePort(t)
	n := k.Start(t, slices.Concat([]string{"cluster-enabled yes", "cluster-port " + busPort}, settings)...)
	n.ID, n.BusPort = n.Do("CLUSTER", "MYID").Text, busPort
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("node %s has port %s", n.ID, n.Port)
		}
	})
	return n
}

// StartCluster starts a node of each kind. The first shards of them divide the slots evenly, and the others are their
// replicas. Later nodes have higher epochs. It takes at least two seconds, which a new primary waits before it serves.
func StartCluster(t testing.TB, shards int, kinds ...Kind) *Cluster {
	t.Helper()
	Need(t, kinds...)
	c := &Cluster{Shards: shards}
	for i, k := range kinds {
		n := StartClusterNode(t, k)
		n.Run("CLUSTER SET-CONFIG-EPOCH %d", i+1)
		if i < shards {
			n.Run("CLUSTER ADDSLOTSRANGE %d %d", i*hashslot.Slots/shards, (i+1)*hashslot.Slots/shards-1)
		}
		c.Add(n)
	}
	c.awaitEqualTables()

	for i, replica := range c.Nodes[shards:] {
		replica.Run("CLUSTER REPLICATE %s", c.Nodes[i%shards].ID)
	}
	c.Settle()
	return c
}

// Add introduces a node to the cluster. Agree waits until the others know it.
func (c *Cluster) Add(n *Node) {
	n.t.Helper()
	if len(c.Nodes) > 0 {
		first := c.Nodes[0]
		n.Run("CLUSTER MEET %s %s %s", first.Host, first.Port, first.BusPort)
	}
	c.Nodes = append(c.Nodes, n)
}

// Primaries returns the primary of each shard.
func (c *Cluster) Primaries() []*Node { return c.Nodes[:c.Shards] }

// Replica returns the first replica of a shard.
func (c *Cluster) Replica(shard int) *Node { return c.Nodes[c.Shards+shard] }

// Agree waits until all nodes have the same view of the cluster, and say that it is up.
func (c *Cluster) Agree() {
	c.Nodes[0].t.Helper()
	c.awaitEqualTables()
	for _, n := range c.Nodes {
		n.AwaitReply("CLUSTER INFO", "cluster_state:ok")
	}
}

func (c *Cluster) awaitEqualTables() {
	first := c.Nodes[0]
	first.t.Helper()
	first.Await("equal tables", func() bool {
		want := nodeTable(first)
		differs := func(n *Node) bool { return !slices.Equal(nodeTable(n), want) }
		return !slices.ContainsFunc(c.Nodes[1:], differs)
	})
}

// nodeTable is CLUSTER NODES without what depends on who is asked, and when.
func nodeTable(n *Node) []string {
	var lines []string
	for line := range strings.Lines(n.Do("CLUSTER", "NODES").Text) {
		fields := strings.Fields(strings.Replace(line, "myself,", "", 1))
		fields = slices.Delete(fields, fieldPingSent, fieldPongSeen+1)
		lines = append(lines, strings.Join(fields, " "))
	}
	slices.Sort(lines)
	return lines
}

// Settle waits until all replicas are online, and then for Agree.
func (c *Cluster) Settle() {
	c.Nodes[0].t.Helper()
	for _, replica := range c.Nodes[c.Shards:] {
		c.AwaitOnline(replica)
	}
	c.Agree()
}

// AwaitOnline waits until a replica has synchronized, and its primary knows that.
func (c *Cluster) AwaitOnline(replica *Node) {
	replica.t.Helper()
	replica.AwaitLink()
	for _, n := range c.Nodes {
		n.Await("the end of all full syncs", func() bool {
			_, syncing := n.countReplicas()
			return syncing == 0
		})
	}
}

// Drain waits until each node has a new pong from every other. Two nodes have two links, so even after they agree,
// one of those can still hold a packet with the old state.
func (c *Cluster) Drain() {
	c.Nodes[0].t.Helper()
	old := c.lastPongs()
	isOld := func(pong string) bool { return slices.Contains(old, pong) }
	c.Nodes[0].Await("new pongs", func() bool { return !slices.ContainsFunc(c.lastPongs(), isOld) })
}

// lastPongs returns "receiver sender time" for each pair of nodes.
func (c *Cluster) lastPongs() []string {
	var pongs []string
	for _, n := range c.Nodes {
		for line := range strings.Lines(n.Do("CLUSTER", "NODES").Text) {
			if fields := strings.Fields(line); fields[fieldID] != n.ID {
				pongs = append(pongs, n.ID+" "+fields[fieldID]+" "+fields[fieldPongSeen])
			}
		}
	}
	return pongs
}

// AwaitPromotion waits until the first replica of a shard has become its primary, and swaps the two in Nodes.
func (c *Cluster) AwaitPromotion(shard int) {
	c.Nodes[0].t.Helper()
	old, next := c.Nodes[shard], c.Replica(shard)
	next.AwaitReply("ROLE", "master")
	c.Nodes[shard], c.Nodes[c.Shards+shard] = next, old
}

// FailOver swaps the roles in a shard with CLUSTER FAILOVER, and waits until the cluster has settled.
func (c *Cluster) FailOver(shard int) {
	c.Nodes[0].t.Helper()
	c.Replica(shard).Do("CLUSTER", "FAILOVER")
	c.AwaitPromotion(shard)
	c.Settle()
}

// Replace starts a server of kind k on the files of node i, which has ended. The server gets other ports.
func (c *Cluster) Replace(i int, k Kind) {
	old := c.Nodes[i]
	old.t.Helper()
	dir := old.Process.Dir
	n := StartClusterNode(old.t, k, "dir "+testkit.Quote(dir))
	n.Process.Dir = dir
	c.Nodes[i] = n
	if n.ID != old.ID {
		old.t.Fatalf("node %s has come back as %s", old.ID, n.ID)
	}
	// Two Valkey nodes that have both moved unnoticed find each other only after the node timeout.
	for _, other := range c.Nodes {
		other.AwaitReply("CLUSTER NODES", ":"+n.Port+"@"+n.BusPort)
	}
}
