// Package deployment finds the primaries behind the address that a user has given, finds them again after a failover,
// and pauses their writes. A deployment is a single server, servers under Sentinel, a cluster, a quorum group or a
// cluster of groups.
//
// A tool that must not miss a key calls Find, visits each primary, and then calls Recheck.
package deployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Seed is an address in a deployment, with the login for all of its servers.
type Seed struct {
	remote.Config
	// Sentinel, unless empty, says that the address is a Sentinel's, and names the primary to ask it for.
	Sentinel         string
	SentinelPassword string
	SentinelOption   string // the option that sets Sentinel, for messages; "" if the tool has none
	// Alone restricts the seed to its own quorum group, even if that group is a shard of a cluster.
	Alone bool
}

// Primary is a server with its part of the data. A server outside of a cluster is one with all slots, whatever its
// role.
type Primary struct {
	*remote.Conn
	Info  client.Info // all sections, as of Find; empty if a Verbatim seed may not run INFO
	Slots *hashslot.SlotSet
	// IsShard is set in a cluster, unless that is a single group.
	IsShard bool
	// Number is the shard's number in a cluster of several groups, and otherwise 0.
	Number int

	epoch  uint64
	isDown bool // the node answers, but serves no keys
}

// Deployment is what its servers have said at one time. It does not change.
type Deployment struct {
	// Primaries have all keys between them. They are in the order of their first slots, which a failover leaves alone.
	// Their connections open on first use.
	Primaries []*Primary
	// Standbys are the replicas that a failover could promote, without those that are known to be down. The followers
	// of a group are not among them, because they take their settings from their leader.
	Standbys []client.Endpoint

	seed      Seed
	asked     string     // the address that has answered
	others    []string   // further addresses that can take its place
	idle      []*Primary // the shards of a cluster of groups that have no slots
	isCluster bool
	trouble   error // why the primaries may not show each key once; an ErrUnsettled
}

// ErrUnsettled is in the error for a state of a cluster that is usually temporary, such as a migration of slots.
var ErrUnsettled = errors.New("the cluster is not ready")

func unsettledf(format string, args ...any) error { return remote.Markf(ErrUnsettled, format, args...) }

// Find returns the deployment behind seed. In a cluster, each slot must have exactly one primary, which is up and moves
// no slots. The caller must close the deployment if it uses the connections.
func Find(ctx context.Context, seed Seed) (*Deployment, error) { return find(ctx, seed, seed.Addr) }

// FindAgain returns the deployment as it is now. It asks other servers if the one that has answered last is gone.
func (d *Deployment) FindAgain(ctx context.Context) (*Deployment, error) {
	var first error
	tried := map[string]bool{}
	for _, addr := range slices.Concat([]string{d.asked}, d.others, []string{d.seed.Addr}) {
		if tried[addr] {
			continue
		}
		tried[addr] = true
		now, err := find(ctx, d.seed, addr)
		if err == nil {
			return now, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func find(ctx context.Context, seed Seed, addr string) (*Deployment, error) {
	d, err := survey(ctx, seed, addr, false)
	if err == nil && d.trouble != nil {
		return nil, d.trouble
	}
	return d, err
}

// FindAlone returns the server at the seed, or the one that its Sentinel names, even if that is a node of a cluster.
// The connection is the one that has answered, because a load balancer may lead the next elsewhere. The caller must
// close it.
func (seed Seed) FindAlone(ctx context.Context) (*Primary, error) {
	return (&Deployment{seed: seed, asked: seed.Addr}).ask(ctx)
}

func (d *Deployment) ask(ctx context.Context) (p *Primary, err error) {
	server := d.seed.Endpoint
	if d.asked != server.Addr {
		server = server.At(d.asked)
	}
	if d.seed.Sentinel != "" {
		if server, err = d.askSentinel(ctx, server); err != nil {
			return nil, err
		}
	}
	return d.seed.describe(ctx, server)
}

// survey is like find, but may return a cluster whose primaries all answer even if it has trouble. It always does with
// mayMove.
func survey(ctx context.Context, seed Seed, addr string, mayMove bool) (*Deployment, error) {
	d := &Deployment{seed: seed, asked: addr}
	p, err := d.ask(ctx)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	d.isCluster = p.Mode == "cluster" || p.Info.InCluster()
	switch {
	case seed.Alone && p.Info.InGroup():
	case p.OwnNumber() == 0:
		return nil, fmt.Errorf("%s is not a shard of a cluster: %s", p.Addr, p.Info["shard_problem"])
	case !mayMove && p.shardTrouble() != nil: // a shard that hangs may be why, so do not wait for it
		return nil, p.shardTrouble()
	case d.isCluster:
		return d, d.askCluster(ctx, p)
	}
	d.Primaries, d.others = []*Primary{p}, append(d.others, p.Members()...)
	return d, nil
}

// describe connects to one server, and takes it for a primary with all slots. The caller must close it.
func (seed Seed) describe(ctx context.Context, server client.Endpoint) (_ *Primary, err error) {
	p := &Primary{Conn: seed.To(server), Slots: hashslot.All()}
	p.Info, err = p.Conn.Info(ctx, "everything")
	if p.Info.IsSentinel() {
		err = fmt.Errorf("%s is a Sentinel, and a Sentinel has no data%s", p.Addr, seed.howToName(p.Info))
	}
	if err != nil && !(seed.Verbatim && remote.Unavailable(err)) { // an application's user may lack that right
		p.Close()
		return nil, err
	}
	return p, nil
}

// Close closes the connections. The next command opens a new one.
func (d *Deployment) Close() {
	for _, p := range slices.Concat(d.Primaries, d.idle) {
		p.Close()
	}
}

// Each calls f for all items at the same time, and waits. The first error cancels the others, and is returned.
func Each[T any](ctx context.Context, items []T, f func(ctx context.Context, i int, item T) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() {
			if err := f(ctx, i, item); err != nil {
				cancel(err)
			}
		})
	}
	calls.Wait()
	return context.Cause(ctx)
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
	case !slices.EqualFunc(d.Primaries, now.Primaries, (*Primary).isUnchanged):
		return nil, ErrChanged
	}
	return now, nil
}

// isUnchanged reports whether a later reading shows the same process in the same role, with the same slots.
//
// It also notices a slot that has left and come back. That raises an epoch in a cluster with a bus. A group
// counts its moves, including the cancelled ones, which hide their keys for a moment.
func (p *Primary) isUnchanged(now *Primary) bool {
	differs := func(field string) bool { return p.Info[field] != now.Info[field] }
	return p.Addr == now.Addr && *p.Slots == *now.Slots && p.epoch == now.epoch &&
		!slices.ContainsFunc([]string{"run_id", "role", "shard_moves_released", "shard_moves_cancelled"}, differs)
}

// CheckInSync refuses a replica whose data may be of any age.
func (p *Primary) CheckInSync() error {
	if p.Info.IsReplica() && p.Info["master_link_status"] != "up" {
		return fmt.Errorf("%s is not connected to its primary or not in sync, so it may lack data", p.Addr)
	}
	return nil
}

// PrimaryOf returns the index in Primaries of the server that has a key.
func (d *Deployment) PrimaryOf(key string) int {
	slot := hashslot.Slot([]byte(key))
	return slices.IndexFunc(d.Primaries, func(p *Primary) bool { return p.Slots.Has(slot) })
}

// IsSingle reports whether the deployment is one server, whose role neither Sentinel nor a cluster or group controls.
func (d *Deployment) IsSingle() bool {
	return d.seed.Sentinel == "" && !d.isCluster && !d.Primaries[0].Info.InGroup()
}

// IsCluster reports whether the deployment is a cluster of either kind.
func (d *Deployment) IsCluster() bool { return d.isCluster }

// String returns a phrase such as "all 16384 slots on 3 shards", or the address of a server outside of a cluster.
func (d *Deployment) String() string {
	switch {
	case !d.isCluster:
		return d.Primaries[0].Addr
	case len(d.Primaries) == 1:
		return fmt.Sprintf("all %d slots on 1 shard", hashslot.Slots)
	}
	return fmt.Sprintf("all %d slots on %d shards", hashslot.Slots, len(d.Primaries))
}

// Summary returns the last line of a tool that has covered one database on all primaries.
func (d *Deployment) Summary(db int) string {
	var others int64
	for _, p := range d.Primaries {
		others += p.Info.Keys() - p.Info.Databases()[db]
	}
	text := fmt.Sprintf("Covered database %d of %s.", db, d)
	if others > 0 {
		text += fmt.Sprintf(" Not included: %d key(s) in other databases.", others)
	}
	return text
}
