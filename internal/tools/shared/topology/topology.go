// Package topology finds the nodes around a server, and describes them in one form for all set-ups: replicas,
// Sentinels, a cluster, a quorum group or a cluster of groups.
//
// It takes addresses only from INFO, CLUSTER NODES, QUORUM SHARD LIST and SENTINEL. Replicas and Sentinels announce
// themselves, and a client with few rights can pose as either. So the user has to confirm those before they get a
// password.
package topology

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
)

// Topology is the nodes that belong together.
type Topology struct {
	Kind    string  `json:"kind"`    // replication (also a lone server), sentinel, cluster, quorum or shards
	State   string  `json:"state"`   // cluster or group state, such as "ok"
	Problem string  `json:"problem"` // a deployment-wide problem, as a sentence
	Nodes   []*Node `json:"nodes"`

	Shards *client.ShardList `json:"shards"` // nil except in a cluster of quorum groups
}

// The roles of nodes. The leader of a group is a Primary, and its other members are Replicas.
const (
	Primary  = "primary"
	Replica  = "replica"
	Sentinel = "sentinel"
)

// Node is one server.
type Node struct {
	Addr    string `json:"addr"`
	Role    string `json:"role"`
	Primary string `json:"primary"` // the address of the node that it follows
	Version string `json:"version"`
	Problem string `json:"problem"` // what is wrong with it, as it or the others say
	Error   string `json:"error"`   // why the console could not ask it
	Asked   bool   `json:"asked"`   // the node answered, so its statistics are known

	Unconfirmed bool `json:"unconfirmed"` // Error is gateway.ErrUnconfirmed
	Reachable   bool `json:"reachable"`   // the node answered, or its group reports it as up

	Keys       int64   `json:"keys"`
	Ops        int64   `json:"ops"` // per second
	Memory     int64   `json:"memory"`
	Clients    int64   `json:"clients"`
	LagBytes   int64   `json:"lagBytes"`
	LagSeconds float64 `json:"lagSeconds"` // since its primary last heard from it

	Announced  string   `json:"announced"`  // the address by which the others know it
	Shard      int64    `json:"shard"`      // shard ID in a cluster of groups, or 0
	Slots      [][2]int `json:"slots"`      // inclusive slot ranges
	Migrations []string `json:"migrations"` // running slot migrations, as sentences
	Views      []View   `json:"views"`      // a Sentinel's view of each monitored primary

	info client.Info
}

const (
	// nodeTimeout is how long a node may take to answer. It is short, so that a dead node does not hold up the result.
	nodeTimeout = 3 * time.Second
	parallelism = 32
	maxNodes    = 1000
)

// discovery holds the state of one topology discovery.
type discovery struct {
	Topology
	ctx     context.Context
	gateway *gateway.Gateway
	aliases map[string]string // alias address → the node's canonical address
}

// Find starts at the first of the nodes that answers, and allows g to dial all that it finds. The error is that of the
// first node, if none answers.
func Find(ctx context.Context, g *gateway.Gateway, starts ...string) (*Topology, error) {
	var firstErr error
	for _, addr := range starts {
		s := &discovery{ctx: ctx, gateway: g, aliases: map[string]string{}}
		start := &Node{Addr: cmp.Or(addr, g.Seed())}
		s.Nodes = []*Node{start}
		err := s.explore(start)
		if err == nil {
			slices.SortFunc(s.Nodes, func(a, b *Node) int { return cmp.Compare(a.Addr, b.Addr) })
			return &s.Topology, nil
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return nil, firstErr
}

func (s *discovery) explore(start *Node) error {
	err := s.ask(start)
	switch {
	case remote.Unavailable(err) && s.cluster(start) == nil: // the user may be allowed CLUSTER NODES but not INFO
	case err != nil:
		return err
	case start.info.Int("shard_id") != 0 && start.info["shard1"] != "":
		s.groups(start)
	case start.info["quorum_state"] != "":
		s.quorum(start)
	case start.info["cluster_enabled"] == "1":
		return s.cluster(start)
	case start.Role == Sentinel:
		return s.sentinels(start)
	default:
		s.Kind = "replication"
		s.followLinks()
	}
	return nil
}

// node returns the node with an address that another has named, and adds it if it is new.
func (s *discovery) node(announced string) *Node {
	s.gateway.Allow(announced)
	return s.proposedNode(announced)
}

// proposedNode returns the node for an untrusted address, which a client may have made up, and adds it if it is new. It
// does not confirm the address for dialing.
func (s *discovery) proposedNode(announced string) *Node {
	addr := s.gateway.Propose(announced)
	addr = cmp.Or(s.aliases[addr], addr)
	if i := slices.IndexFunc(s.Nodes, func(n *Node) bool { return n.Addr == addr }); i >= 0 {
		s.Nodes[i].Announced = announced
		return s.Nodes[i]
	}
	n := &Node{Addr: addr, Announced: announced}
	if len(s.Nodes) < maxNodes {
		s.Nodes = append(s.Nodes, n)
	}
	return n
}

func (s *discovery) do(n *Node, command ...string) (client.Reply, error) {
	ctx, cancel := context.WithTimeout(s.ctx, nodeTimeout)
	defer cancel()
	return s.gateway.Do(ctx, gateway.Target{Node: n.Addr}, command...)
}

// ask fills in what a node says about itself.
func (s *discovery) ask(n *Node) error {
	r, err := s.do(n, "INFO", "everything")
	if err != nil {
		n.Error, n.Unconfirmed = err.Error(), errors.Is(err, gateway.ErrUnconfirmed)
		return err
	}
	info := client.ParseInfo(r.Text)
	n.info, n.Asked, n.Reachable, n.Version = info, true, true, info.Product()
	n.Keys, n.Ops, n.Memory = info.Keys(), info.Int("instantaneous_ops_per_sec"), info.Int("used_memory")
	n.Clients = info.Int("connected_clients")
	switch {
	case info["sentinel_masters"] != "":
		n.Role = Sentinel
	case info.IsReplica():
		n.Role = Replica
	default:
		n.Role = Primary
	}
	return nil
}

// askNew asks the nodes that have not been tried yet, and returns them.
func (s *discovery) askNew() []*Node {
	fresh := slices.DeleteFunc(slices.Clone(s.Nodes), func(n *Node) bool { return n.Asked || n.Error != "" })
	inParallel(fresh, func(n *Node) { _ = s.ask(n) }) // ask stores the error in n.Error
	return fresh
}

func inParallel(nodes []*Node, f func(n *Node)) {
	var all sync.WaitGroup
	running := make(chan struct{}, parallelism)
	for _, n := range nodes {
		running <- struct{}{}
		all.Go(func() {
			f(n)
			<-running
		})
	}
	all.Wait()
}
