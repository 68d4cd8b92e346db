package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
)

// kind starts a server.
type kind func(t testing.TB, args ...string) *testkit.Server

var sigrun, valkey kind = testkit.StartSigrun, testkit.StartPeer

type node struct {
	*testkit.Server
	t       *testing.T
	client  *testkit.Client
	id, bus string
}

func start(t *testing.T, k kind, args ...string) *node {
	n := &node{t: t, bus: strconv.Itoa(testkit.FreePort(t))}
	n.Server = k(t, append([]string{"--cluster-enabled", "yes", "--cluster-port", n.bus, "--cluster-node-timeout", "30000",
		"--cluster-allow-replica-migration", "no", "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "1"}, args...)...)
	n.client = n.Dial(t)
	n.id = n.do("CLUSTER MYID").Text
	// Redis has neither setting.
	n.client.Do("CONFIG", "SET", "cluster-ping-interval", "200", "cluster-manual-failover-timeout", "60000")
	t.Cleanup(func() {
		if _, report, found := strings.Cut(n.Log(), "WARNING: DATA RACE"); found { // a killed server has no exit code
			t.Errorf("a data race in %s:%.8000s", n.id, report)
		}
		if t.Failed() {
			t.Logf("node %s has port %d", n.id, n.Port)
		}
	})
	return n
}

func (n *node) do(format string, args ...any) testkit.Reply {
	n.t.Helper()
	return n.client.MustDo(strings.Fields(fmt.Sprintf(format, args...))...)
}

// await waits until the reply to command contains text.
func (n *node) await(command, text string) {
	n.t.Helper()
	testkit.Eventually(n.t, fmt.Sprintf("%q in %s of %s", text, command, n.id), func() bool {
		return strings.Contains(string(n.client.Do(strings.Fields(command)...).Raw), text)
	})
}

// table is CLUSTER NODES without what depends on who is asked and when.
func (n *node) table() (lines []string) {
	for line := range strings.Lines(n.do("CLUSTER NODES").Text) {
		words := strings.Fields(strings.Replace(line, "myself,", "", 1))
		lines = append(lines, strings.Join(slices.Delete(words, 4, 6), " "))
	}
	return slices.Sorted(slices.Values(lines))
}

// cluster has its primaries first. Node i belongs to shard i%shards.
type cluster struct {
	t      *testing.T
	nodes  []*node
	shards int
}

func create(t *testing.T, shards int, kinds ...kind) *cluster {
	c := &cluster{t: t, shards: shards}
	for i, k := range kinds {
		n := start(t, k)
		n.do("CLUSTER SET-CONFIG-EPOCH %d", i+1)
		if i < shards {
			n.do("CLUSTER ADDSLOTSRANGE %d %d", i*hashslot.Slots/shards, (i+1)*hashslot.Slots/shards-1)
		}
		c.nodes = append(c.nodes, n)
		if i > 0 {
			n.do("CLUSTER MEET 127.0.0.1 %d %s", c.nodes[0].Port, c.nodes[0].bus)
		}
	}
	c.agree()
	for i, n := range c.nodes[shards:] {
		n.do("CLUSTER REPLICATE %s", c.nodes[i%shards].id)
	}
	c.settle()
	return c
}

// agree waits until all nodes are up and have the same table.
func (c *cluster) agree() {
	c.t.Helper()
	testkit.Eventually(c.t, "equal tables", func() bool {
		want := c.nodes[0].table()
		return !slices.ContainsFunc(c.nodes, func(n *node) bool { return !slices.Equal(n.table(), want) })
	})
	for _, n := range c.nodes {
		n.await("CLUSTER INFO", "cluster_state:ok")
	}
}

// drain waits until each node has a new pong from each other. Two nodes have two links, so even
// after they agree, one of these can still hold a packet with the old state.
func (c *cluster) drain() {
	c.t.Helper()
	pongs := func() (all []string) {
		for _, n := range c.nodes {
			for line := range strings.Lines(n.do("CLUSTER NODES").Text) {
				if words := strings.Fields(line); words[0] != n.id {
					all = append(all, n.id+words[0]+words[5])
				}
			}
		}
		return all
	}
	old := pongs()
	testkit.Eventually(c.t, "new pongs", func() bool {
		return !slices.ContainsFunc(pongs(), func(pong string) bool { return slices.Contains(old, pong) })
	})
}

// awaitOnline waits until a replica has synchronized, and its primary knows that.
func (c *cluster) awaitOnline(replica *node) {
	c.t.Helper()
	replica.await("INFO replication", "master_link_status:up")
	testkit.Eventually(c.t, "the end of all full syncs", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *node) bool {
			info := n.do("INFO replication").Text
			return strings.Count(info, ",state=") != strings.Count(info, ",state=online")
		})
	})
}

// settle also waits for the replicas.
func (c *cluster) settle() {
	c.t.Helper()
	for _, n := range c.nodes[c.shards:] {
		c.awaitOnline(n)
	}
	c.agree()
}

// promoted waits until the first replica of a shard has become its primary.
func (c *cluster) promoted(shard int) {
	c.t.Helper()
	c.nodes[shard], c.nodes[shard+c.shards] = c.nodes[shard+c.shards], c.nodes[shard]
	c.nodes[shard].await("ROLE", "master")
}

func (c *cluster) failOverAll() {
	c.t.Helper()
	for shard := range c.shards {
		c.nodes[shard+c.shards].do("CLUSTER FAILOVER")
		c.promoted(shard)
		c.settle()
	}
}

// replace starts a server in the directory of node i, which has ended. It gets other ports.
func (c *cluster) replace(i int, k kind) {
	old := c.nodes[i]
	n := start(c.t, k, "--dir", old.Dir)
	c.nodes[i], n.Dir = n, old.Dir
	if n.id != old.id {
		c.t.Fatalf("node %s has come back as %s", old.id, n.id)
	}
	// Two Valkey nodes that have both moved unnoticed find each other only after the node timeout.
	for _, other := range c.nodes {
		other.await("CLUSTER NODES", fmt.Sprintf(":%d@%s", n.Port, n.bus))
	}
}

func (n *node) shutDown(options ...string) {
	n.client.Send(append([]string{"SHUTDOWN"}, options...)...)
	n.WaitExit(testkit.DefaultTimeout)
}
