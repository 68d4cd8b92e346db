package smoke

import (
	"fmt"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// TestCluster builds a cluster with the cli, and moves the data from shard to shard in both ways that slots can move.
func TestCluster(t *testing.T) {
	t.Parallel()
	c := &harness.Cluster{Shards: 3}
	for range c.Shards {
		c.Nodes = append(c.Nodes, harness.StartClusterNode(t, sigrun))
	}
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	manage := func(want, line string, args ...any) {
		t.Helper()
		run(t, want, "cli --cluster-yes --cluster "+line, args...)
		c.Agree()
		c.Drain()
		c.Agree()
	}
	manage("All 16384 slots covered", "create %v %v %v", first.Addr, second.Addr, third.Addr)
	digest := fill(third)
	first.Expect("-MOVED 15495 "+third.Addr, "GET", tag)
	run(t, "150", "cli -c -p %v HLEN %v", first.Port, tag+"large:hash")
	expectQueriesSpanShards(first)

	// An operator leaves a move half done, and the cli completes it key by key.
	second.Run("CLUSTER SETSLOT 15495 IMPORTING %s", third.ID)
	third.Run("CLUSTER SETSLOT 15495 MIGRATING %s", second.ID)
	manage("Fixing open slot 15495", "fix %v", first.Addr)
	expectDigest(second, digest)

	const atomically = " --cluster-use-atomic-slot-migration"
	const reshard = "reshard %v --cluster-from %v --cluster-to %v --cluster-slots %v" + atomically
	manage("", reshard, first.Addr, second.ID, first.ID, 5463)
	expectDigest(first, digest)

	replica := harness.StartClusterNode(t, sigrun)
	c.Nodes = append(c.Nodes, replica)
	manage("added correctly", "add-node %v %v --cluster-replica --cluster-primary-id %v",
		replica.Addr, first.Addr, first.ID)
	c.Settle()
	c.FailOver(0)
	expectDigest(replica, digest)
	run(t, "All 16384 slots covered", "cli --cluster check %v --cluster-search-multiple-owners", replica.Addr)
	run(t, "Rebalancing", "cli --cluster rebalance %v --cluster-simulate", replica.Addr)
	expectDigest(restoredFrom(t, replica), digest)
}

// expectQueriesSpanShards asks a node that does not have the data of fill.
func expectQueriesSpanShards(n *harness.Node) {
	n.T().Helper()
	expectBooks(n)
	n.AwaitReply("FT.SEARCH books @genre:{novel} SORTBY year", tag+"small:book")
	n.AwaitReply("FT.AGGREGATE books * GROUPBY 1 @genre REDUCE SUM 1 @year", "3998")
	if testkit.HasModule("timeseries") {
		n.AwaitReply("TS.MRANGE - + FILTER kind=sensor", "150.25")
	}
}

func TestClusterUp(t *testing.T) {
	t.Parallel()
	port := harness.FreePort(t)
	ports := fmt.Sprintf("%s@%s,%s@%s", port, harness.FreePort(t), harness.FreePort(t), harness.FreePort(t))
	const settings = " -- --cluster-node-timeout 600000 --cluster-ping-interval 200"
	up := spawn(t, "cluster up --shards 2 --replicas 0 --dir %v --port %v"+settings, t.TempDir(), ports)
	up.Await("The cluster is ready", 1)
	run(t, "Cluster has 2 primary nodes", "benchmark --cluster -q -t set -n 200 -c 2 -p %v", port)
	interrupt(up)
}
