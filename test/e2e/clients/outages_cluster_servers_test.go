//go:build clients

package clients

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	shardCount    = 3
	nodesPerShard = 3
	// failureTimeout is the milliseconds after which both kinds of cluster give up on a silent node.
	failureTimeout = "3000"
)

// firstSlot returns where the slots of a shard begin, unless they have moved.
func firstSlot(shard int) int { return shard * hashslot.Slots / shardCount }

// shardOf returns the shard of a key that has not moved.
func shardOf(key string) (shard int) {
	for hashslot.Slot([]byte(key)) >= firstSlot(shard+1) {
		shard++
	}
	return shard
}

// deployment is what an operator does differently for a Valkey Cluster and for a cluster of groups.
type deployment interface {
	// nodes returns the servers of a shard, always in the same order. The first starts as the primary.
	nodes(shard int) []*harness.Node
	// seeds returns the ports of the first shard.
	seeds() []string
	// beginHandover asks for a planned failover.
	beginHandover(primary, replica *harness.Node)
	// preventTakeover ensures that a replica stays one when it is the last node of its shard.
	preventTakeover(replica *harness.Node)
	// awaitMove waits until the target of CLUSTER MIGRATESLOTS serves the slots.
	awaitMove(source *harness.Node)
	// settle waits until all nodes are in sync, and agree on the topology.
	settle()
}

func nodeID(n *harness.Node) string { return n.Run("CLUSTER MYID").Text }

func isPrimary(n *harness.Node) bool {
	return !n.Process.Exited() && n.Info("replication")["role"] == "master"
}

// awaitPrimary waits until one of the nodes is a primary, and returns that node.
func awaitPrimary(nodes ...*harness.Node) *harness.Node {
	var index int
	harness.Await(nodes[0].T(), "a primary", func() bool {
		index = slices.IndexFunc(nodes, isPrimary)
		return index >= 0
	})
	return nodes[index]
}

// askOwner sends a command to each primary until one accepts it.
func askOwner(d deployment, args ...string) (reply testkit.Reply) {
	shard := 0
	harness.Await(d.nodes(0)[0].T(), "a shard that takes "+args[0], func() bool {
		shard = (shard + 1) % shardCount
		reply = awaitPrimary(d.nodes(shard)...).Try(args...)
		return !reply.IsError()
	})
	return reply
}

type valkeyCluster struct{ *harness.Cluster }

// startValkeyCluster uses the settings with which Valkey comes closest to what a cluster of groups promises.
func startValkeyCluster(t *testing.T) deployment {
	k := harness.Valkey.With("cluster-require-full-coverage no", "cluster-node-timeout "+failureTimeout,
		"appendonly yes", "appendfsync always", "shutdown-on-sigterm failover")
	kinds := slices.Repeat([]harness.Kind{k}, shardCount*nodesPerShard)
	return valkeyCluster{harness.StartCluster(t, shardCount, kinds...)}
}

func (c valkeyCluster) nodes(shard int) (nodes []*harness.Node) {
	for i := range nodesPerShard {
		nodes = append(nodes, c.Nodes[i*shardCount+shard])
	}
	return nodes
}

func (c valkeyCluster) seeds() (ports []string) {
	for _, n := range c.nodes(0) {
		ports = append(ports, n.Port)
	}
	return ports
}

func (valkeyCluster) beginHandover(_, replica *harness.Node) { replica.Run("CLUSTER FAILOVER") }

func (valkeyCluster) preventTakeover(replica *harness.Node) {
	replica.Run("CONFIG SET cluster-replica-no-failover yes")
}

func (c valkeyCluster) awaitMove(source *harness.Node) {
	source.Await("the end of its migrations", func() bool {
		jobs := string(source.Run("CLUSTER GETSLOTMIGRATIONS").Raw)
		return strings.Count(jobs, "success") == strings.Count(jobs, "slot_ranges")
	})
	c.Agree()
}

func (c valkeyCluster) settle() {
	c.Agree()
	for shard := range shardCount {
		awaitPrimary(c.nodes(shard)...).AwaitReplicas(nodesPerShard - 1)
	}
	for _, n := range c.Nodes {
		if !isPrimary(n) {
			n.AwaitLink()
		}
	}
}

type groupCluster struct{ *harness.Shards }

func startGroupCluster(t *testing.T) deployment {
	s := harness.StartShards(t, shardCount, nodesPerShard, "quorum-timeout "+failureTimeout, "io-threads 1")
	s.Add(1, 2)
	for shard := range shardCount { // the same layout as on Valkey
		s.Coordinator().Run("CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s",
			firstSlot(shard), firstSlot(shard+1)-1, nodeID(s.Leader(shard)))
		s.AwaitMoves()
	}
	return groupCluster{s}
}

func (c groupCluster) nodes(shard int) (nodes []*harness.Node) {
	for _, m := range c.Groups[shard].Members {
		nodes = append(nodes, m.Node)
	}
	return nodes
}

func (c groupCluster) seeds() []string { return coordinatorPorts(c.Shards) }

func (c groupCluster) beginHandover(primary, replica *harness.Node) {
	port := replica.Run("CONFIG GET port").Texts()[1] // replica.Port is the local port
	primary.AwaitReply("FAILOVER TO "+replica.Host+" "+port, "+OK")
}

func (groupCluster) preventTakeover(*harness.Node) {} // one member is no majority

func (c groupCluster) awaitMove(*harness.Node) { c.AwaitMoves() }

func (c groupCluster) settle() {
	for _, g := range c.Groups {
		g.Settle()
	}
	c.AwaitMoves()
}
