// Package deployment finds the primaries behind the address that a user has given, and finds them again after a
// failover. A deployment is a single server, servers under Sentinel, a cluster, a quorum group or a cluster of groups.
package deployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/topology"
)

// SentinelPasswords is where Seed.SentinelPassword comes from.
var SentinelPasswords = client.PasswordSource{Role: "Sentinel", RoleOnly: true}

// Seed is an address in a deployment, with the login for all of its servers.
type Seed struct {
	client.Endpoint
	// Sentinel, unless empty, says that the address is a Sentinel's, and names the primary to ask it for.
	Sentinel         string
	SentinelPassword string
}

// SentinelError says that a Seed leads to a Sentinel, but names no primary.
type SentinelError struct {
	Primary string // the name of the first primary that the Sentinel monitors
}

// Error implements error.
func (*SentinelError) Error() string { return "a Sentinel has no data" }

// Deployment is what its servers have said at one time. It does not change.
type Deployment struct {
	// Primaries have all keys between them. They are in the order of their first slots, which a failover leaves alone.
	Primaries []topology.Owner
	// Standbys are the replicas that a failover could promote, without those that are known to be down. The followers
	// of a group are not among them, because they take their settings from their leader.
	Standbys []client.Endpoint

	seed    Seed
	timeout time.Duration
	asked   string   // the address that has answered
	others  []string // further addresses that can take its place
	scope   string
}

// Find returns the deployment behind seed. Each server may stay silent for timeout. In a cluster, each slot must
// have exactly one primary, which is up and moves no slots. Any other server counts as a primary, whatever its role.
func Find(ctx context.Context, seed Seed, timeout time.Duration) (*Deployment, error) {
	return find(ctx, seed, seed.Addr, timeout)
}

// FindAgain returns the deployment as it is now. It asks other servers if the one that has answered last is gone.
func (d *Deployment) FindAgain(ctx context.Context) (*Deployment, error) {
	var first error
	tried := map[string]bool{}
	for _, addr := range slices.Concat([]string{d.asked}, d.others, []string{d.seed.Addr}) {
		if tried[addr] {
			continue
		}
		tried[addr] = true
		now, err := find(ctx, d.seed, addr, d.timeout)
		if err == nil {
			return now, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func find(ctx context.Context, seed Seed, addr string, timeout time.Duration) (_ *Deployment, err error) {
	d := &Deployment{seed: seed, timeout: timeout, asked: addr}
	server := seed.Endpoint
	if addr != seed.Addr {
		server = seed.At(addr)
	}
	if seed.Sentinel != "" {
		if server, err = d.askSentinel(ctx, server); err != nil {
			return nil, err
		}
	}
	if err := d.askServer(ctx, server); err != nil {
		return nil, err
	}
	return d, nil
}

// askServer makes a server the only primary, unless it is a cluster node.
func (d *Deployment) askServer(ctx context.Context, server client.Endpoint) error {
	conn := &remote.Conn{Endpoint: server, Timeout: d.timeout}
	defer conn.Close()
	info, err := conn.Info(ctx, "default")
	switch {
	case err != nil:
		return err
	case info["sentinel_masters"] != "":
		return &SentinelError{Primary: cmp.Or(info.Parts("master0")["name"], "NAME")}
	case InCluster(info):
		if err := d.listNodes(ctx, conn, info); err != nil {
			return err
		}
		return d.readLayout(ctx, server)
	}
	d.Primaries, d.scope = []topology.Owner{{Endpoint: server, Slots: *hashslot.All(), Info: info}}, server.Addr
	for i := 0; InGroup(info) && info["member"+strconv.Itoa(i)] != ""; i++ {
		d.others = append(d.others, info.Parts("member" + strconv.Itoa(i))["addr"])
	}
	return nil
}

func (d *Deployment) readLayout(ctx context.Context, node client.Endpoint) error {
	g := gateway.New(node, clock.Real)
	defer g.Close()
	layout, err := topology.ReadLayout(ctx, g, "")
	if err != nil {
		return err
	}
	d.Primaries, d.scope = layout.Owners, layout.String()
	slices.SortFunc(d.Primaries, func(a, b topology.Owner) int {
		x, _ := a.Slots.First()
		y, _ := b.Slots.First()
		return x - y
	})
	return nil
}

// listNodes notes the other nodes that a cluster node with that INFO knows.
func (d *Deployment) listNodes(ctx context.Context, conn *remote.Conn, info client.Info) error {
	table, err := topology.ClusterNodes(ctx, conn.Addr, conn.Do)
	if err != nil {
		return err
	}
	hasSlots := map[string]bool{}
	for _, node := range table.Nodes {
		hasSlots[node.ID] = !node.Slots.Empty()
	}
	for _, node := range table.Nodes {
		if node.Flags.Any(wire.Handshake | wire.NoAddress | wire.Failed) {
			continue
		}
		endpoint := conn.At(node.Address.DialAddr(false))
		endpoint.Announced = node.Address.Hostname
		d.others = append(d.others, endpoint.Addr)
		if hasSlots[node.Primary] && !InGroup(info) {
			d.Standbys = append(d.Standbys, endpoint)
		}
	}
	return nil
}

// askSentinel notes the other Sentinels and the replicas, and returns the primary. Those get the passwords that the
// Sentinel itself sends them.
func (d *Deployment) askSentinel(ctx context.Context, sentinel client.Endpoint) (client.Endpoint, error) {
	sentinel.User, sentinel.Password = "", d.seed.SentinelPassword
	sentinel.PasswordHint = SentinelPasswords.Hint()
	conn := &remote.Conn{Endpoint: sentinel, Timeout: d.timeout}
	defer conn.Close()
	name := d.seed.Sentinel
	replies, err := conn.DoAll(ctx,
		remote.Command{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name},
		remote.Command{"SENTINEL", "REPLICAS", name},
		remote.Command{"SENTINEL", "SENTINELS", name},
	)
	if err != nil {
		return client.Endpoint{}, fmt.Errorf("cannot ask the Sentinel for %q: %w", name, err)
	}
	primary, replicas, sentinels := replies[0], replies[1], replies[2]
	primaryAddr := net.JoinHostPort(primary.At(0).Text, primary.At(1).Text)
	for _, addr := range reachable(replicas) {
		if addr != primaryAddr { // during a failover, the new primary is still listed
			d.Standbys = append(d.Standbys, d.seed.At(addr))
		}
	}
	d.others = reachable(sentinels)
	return d.seed.At(primaryAddr), nil
}

// reachable returns the addresses in a Sentinel's list, without those that it cannot reach. A tool that reads the
// replication stream is listed with the port 0.
func reachable(instances client.Reply) (addrs []string) {
	for _, instance := range instances.Elems {
		port := instance.Field("port").Text
		if port != "0" && !strings.Contains(instance.Field("flags").Text, "s_down") {
			addrs = append(addrs, net.JoinHostPort(instance.Field("ip").Text, port))
		}
	}
	return addrs
}

// ErrChanged is in the error of Recheck.
var ErrChanged = errors.New("slots moved or a primary failed during the run")

// Recheck returns the deployment as it is now, or ErrChanged unless each slot has stayed with its primary.
func (d *Deployment) Recheck(ctx context.Context) (*Deployment, error) {
	now, err := d.FindAgain(ctx)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrChanged, err)
	case !slices.EqualFunc(d.Primaries, now.Primaries, isSamePrimary):
		return nil, ErrChanged
	}
	return now, nil
}

func isSamePrimary(was, is topology.Owner) bool {
	return was.IsUnchanged(is) && was.Info["run_id"] == is.Info["run_id"] && was.Info["role"] == is.Info["role"]
}

// IsSingle reports whether the deployment is one server, whose role neither Sentinel nor a cluster or group controls.
func (d *Deployment) IsSingle() bool {
	info := d.Primaries[0].Info
	return d.seed.Sentinel == "" && !InCluster(info) && !InGroup(info)
}

// IsCluster reports whether the deployment is a cluster of either kind.
func (d *Deployment) IsCluster() bool { return InCluster(d.Primaries[0].Info) }

// String returns a phrase such as "all 16384 slots on 3 shards", or the address of a server outside of a cluster.
func (d *Deployment) String() string { return d.scope }

// InCluster reports whether the server with that INFO is a cluster node.
func InCluster(info client.Info) bool { return info["cluster_enabled"] == "1" }

// InGroup reports whether the server with that INFO is a member of a quorum group.
func InGroup(info client.Info) bool { return info["quorum_state"] != "" }

// Identity returns a name that lasts as long as a primary's settings and acknowledged writes do. A server forgets
// both when it restarts. A group keeps them under any leader, and has one replication ID for life.
func Identity(info client.Info) string {
	if InGroup(info) {
		return info["master_replid"]
	}
	return info["run_id"]
}
