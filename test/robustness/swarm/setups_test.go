package swarm

import (
	"slices"
	"testing"

	"sigrun/test/harness"
)

// setup is a way to connect servers.
type setup struct {
	name           string
	shards, copies int
	quorum         bool // each shard is a quorum group
	start          func(t *testing.T, kinds []harness.Kind) servers
}

var setups = []setup{
	{name: "single", shards: 1, copies: 1, start: startFleet},
	{name: "replica", shards: 1, copies: 2, start: startFleet},
	{name: "group", shards: 1, copies: 3, quorum: true, start: startGroup},
	{name: "cluster", shards: 2, copies: 2, start: startCluster},
	{name: "shards", shards: 2, copies: 3, quorum: true, start: startShards},
}

// servers is a running set-up.
type servers interface {
	// copiesOf returns the servers of a shard, the primary first.
	copiesOf(shard int) []*harness.Node
	// settle waits until all servers are connected and serve.
	settle()
	// handOver gives a shard another primary, and loses no write.
	handOver(shard int)
}

func setting(n *harness.Node, name string) string { return n.Do("CONFIG", "GET", name).Elems[1].Text }

// clientPort returns the port for applications and replicas.
func clientPort(n *harness.Node) string {
	if port := setting(n, "tls-port"); port != "0" {
		return port
	}
	return setting(n, "port")
}

// fleet is a primary with at most one replica.
type fleet []*harness.Node

func startFleet(t *testing.T, kinds []harness.Kind) servers {
	var f fleet
	for _, k := range kinds {
		f = append(f, harness.StartMember(t, k))
	}
	for _, replica := range f[1:] {
		replica.ReplicaOf(clientPort(f[0]))
	}
	return f
}

func (f fleet) copiesOf(int) []*harness.Node { return f }

func (f fleet) settle() {
	for _, replica := range f[1:] {
		replica.AwaitLink()
	}
	f[0].AwaitReplicas(len(f) - 1)
}

func (f fleet) handOver(int) {
	f[0].Do("FAILOVER")
	f[1].AwaitField("role", "master")
	slices.Reverse(f)
}

type cluster struct{ *harness.Cluster }

func startCluster(t *testing.T, kinds []harness.Kind) servers {
	return cluster{harness.StartCluster(t, 2, kinds...)}
}

func (c cluster) copiesOf(shard int) []*harness.Node {
	return []*harness.Node{c.Nodes[shard], c.Replica(shard)}
}

func (c cluster) settle() {
	c.Settle()
	c.Drain()
	c.Agree()
}

func (c cluster) handOver(shard int) { c.FailOver(shard) }

// groups is one quorum group, or a cluster of them.
type groups struct{ *harness.Shards }

func startGroup(t *testing.T, kinds []harness.Kind) servers {
	return groups{harness.ShardsOf(t, harness.StartGroup(t, kinds...))}
}

func startShards(t *testing.T, kinds []harness.Kind) servers {
	for i, k := range kinds {
		kinds[i] = k.With(harness.Sharded.Settings...)
	}
	half := len(kinds) / 2
	s := harness.ShardsOf(t, harness.StartGroup(t, kinds[:half]...), harness.StartGroup(t, kinds[half:]...))
	s.Add(1)
	return groups{s}
}

func (g groups) copiesOf(shard int) []*harness.Node {
	nodes := []*harness.Node{g.Leader(shard)}
	for _, m := range g.Groups[shard].Followers() {
		nodes = append(nodes, m.Node)
	}
	return nodes
}

func (g groups) settle() {
	for _, group := range g.Groups {
		group.Settle()
	}
	if len(g.Groups) > 1 {
		g.AwaitMoves()
	}
}

func (g groups) handOver(shard int) {
	old := g.Groups[shard].Leader()
	old.Await("a handover", func() bool {
		old.Try("FAILOVER") // a stall can abort any attempt
		return !old.Leads()
	})
}
