// Package shards finds the servers that hold the data behind one address, and takes their snapshots at one instant.
// A single server and a quorum group are one shard each.
package shards

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/topology"
)

// Seed is the address that the user has given, with the login for all servers behind it.
type Seed struct {
	client.Endpoint
	Timeout time.Duration // how long a server may stay silent; must be positive

	// Primary, unless empty, says that the address is a Sentinel's, and names the primary to ask it for.
	Primary          string
	SentinelPassword string
	// Alone restricts the seed to its own quorum group, even if that group is a shard of a cluster.
	Alone bool
}

// Shard is a server with its part of the data.
type Shard struct {
	Conn  *remote.Conn
	Info  client.Info       // all sections, as of Find
	Slots *hashslot.SlotSet // nil outside of a cluster
	// Number is the shard's number in the map of a cluster of several groups, and otherwise 0. A group that is joining
	// or leaving may not know that number itself.
	Number int
}

// IsSigrun reports whether the server is neither Valkey nor Redis.
func (s *Shard) IsSigrun() bool { return s.Info["sigrun_version"] != "" }

// Set is all shards, in the order of their first slots, or in a cluster of groups of their numbers. It is never empty.
type Set []*Shard

// Close closes the connections. The next command opens a new one.
func (set Set) Close() {
	for _, s := range set {
		s.Conn.Close()
	}
}

// Each calls f for all shards at the same time, and waits. The first error cancels the others, and is returned.
func (set Set) Each(ctx context.Context, f func(ctx context.Context, i int, s *Shard) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var calls sync.WaitGroup
	for i, s := range set {
		calls.Go(func() {
			if err := f(ctx, i, s); err != nil {
				cancel(err)
			}
		})
	}
	calls.Wait()
	return context.Cause(ctx)
}

// Find returns the server at the seed, the primary that it names, or the primaries of its cluster. The caller must
// close them.
func (seed Seed) Find(ctx context.Context) (Set, error) {
	set, err := seed.locate(ctx)
	if err != nil {
		return nil, err
	}
	err = set.Each(ctx, func(ctx context.Context, _ int, s *Shard) (err error) {
		s.Info, err = s.Conn.Info(ctx, "everything")
		return err
	})
	if err != nil {
		set.Close()
		return nil, err
	}
	return set, nil
}

func (seed Seed) locate(ctx context.Context) (Set, error) {
	c := seed.conn(seed.Endpoint)
	defer c.Close()
	if seed.Primary != "" {
		c.User, c.Password = "", seed.SentinelPassword
		c.PasswordHint = deployment.SentinelPasswords.Hint()
		return seed.askSentinel(ctx, c)
	}
	switch info, err := c.Info(ctx, "everything"); {
	case err != nil:
		return nil, err
	case cmp.Or(info["server_mode"], info["redis_mode"]) == "sentinel":
		name := cmp.Or(info.Parts("master0")["name"], "NAME")
		return nil, fmt.Errorf("%s is a Sentinel; name the primary, as in --sentinel %s", c.Addr, name)
	case info["cluster_enabled"] == "1" && info["quorum_state"] == "":
		return seed.askCluster(ctx, c)
	case seed.Alone:
	case isOutside(info):
		return nil, fmt.Errorf("%s is not a shard of a cluster: %s", c.Addr, info["shard_problem"])
	case len(leaders(info)) > 1:
		return seed.askGroups(ctx, info)
	case info["cluster_enabled"] == "1" && !info.IsReplica():
		return Set{{Conn: seed.bypassRelay(ctx, c, info)}}, nil
	}
	return Set{{Conn: c}}, nil
}

func (seed Seed) askSentinel(ctx context.Context, c *remote.Conn) (Set, error) {
	reply, err := c.Do(ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", seed.Primary)
	if err != nil {
		return nil, err
	}
	if len(reply.Elems) != 2 {
		return nil, fmt.Errorf("the Sentinel %s knows no primary of that name", c.Addr)
	}
	primary := seed.At(net.JoinHostPort(reply.At(0).Text, reply.At(1).Text))
	return Set{{Conn: seed.conn(primary)}}, nil
}

func (seed Seed) askCluster(ctx context.Context, c *remote.Conn) (set Set, err error) {
	table, err := topology.ClusterNodes(ctx, c.Addr, c.Do)
	if err != nil {
		return nil, err
	}
	unowned := hashslot.Slots
	for _, n := range table.Nodes {
		if !n.Slots.Empty() {
			primary := seed.At(n.Address.DialAddr(false))
			primary.Announced = n.Address.Hostname
			set = append(set, &Shard{Conn: seed.conn(primary), Slots: n.Slots})
			unowned -= n.Slots.Len()
		}
	}
	if unowned > 0 {
		return nil, fmt.Errorf("%w: %s knows no owner for %d slots", errUnsettled, c.Addr, unowned)
	}
	slices.SortFunc(set, func(a, b *Shard) int {
		x, _ := a.Slots.First()
		y, _ := b.Slots.First()
		return x - y
	})
	return set, nil
}

// Members returns the host:port of each member of the server's quorum group. It is empty outside of a group.
func (s *Shard) Members() (addrs []string) {
	for i := 0; ; i++ {
		addr := s.Info.Parts("member" + strconv.Itoa(i))["addr"]
		if addr == "" {
			return addrs
		}
		addrs = append(addrs, addr)
	}
}

// DescribeSlots describes a set of slots for the user. The full set is "all slots".
func DescribeSlots(slots *hashslot.SlotSet) string {
	if slots.Len() == hashslot.Slots {
		return "all slots"
	}
	return topology.DescribeSlots(slots)
}

// errUnsettled reports a cluster state that is usually temporary, such as a slot migration.
var errUnsettled = errors.New("the cluster is not ready")

func (seed Seed) conn(e client.Endpoint) *remote.Conn {
	return &remote.Conn{Endpoint: e, Timeout: seed.Timeout, Name: "sigrun-backup"}
}
