package topology

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/gateway"
)

// Layout is the servers that have all keys between them. It is for tools that must not miss a key: such a tool calls
// ReadLayout, visits each owner, and then calls Recheck.
type Layout struct {
	Owners []Owner // sorted by address; each hash slot is in exactly one

	gateway   *gateway.Gateway
	start     string
	isCluster bool
}

// Owner is a primary with slots. A server outside of a cluster owns all slots.
type Owner struct {
	client.Endpoint // with the gateway's login; the gateway knows the node by Addr
	Slots           hashslot.SlotSet
	Info            client.Info // empty if the user may not run INFO

	epoch  uint64
	isDown bool // the node answers, but serves no keys
}

// ReadLayout returns the layout of the deployment that node belongs to. An empty node means the gateway's seed.
//
// A node's view of the others may be stale, so each primary has to name its own slots. ReadLayout fails if an owner is
// down, if a slot has no owner or two, if slots are moving, or if node is a disconnected replica outside of a cluster.
func ReadLayout(ctx context.Context, g *gateway.Gateway, node string) (*Layout, error) {
	l := &Layout{gateway: g, start: cmp.Or(node, g.Seed())}
	hello, err := l.sender(l.start)(ctx, "HELLO", "2")
	if err != nil {
		return nil, err
	}
	l.isCluster = hello.Field("mode").Text == "cluster"
	if l.isCluster {
		err = l.addPrimaries(ctx)
	} else {
		err = l.addStandalone(ctx)
	}
	if err == nil {
		err = l.checkCoverage()
	}
	if err != nil {
		return nil, err
	}
	return l, nil
}

func (l *Layout) sender(addr string) Sender {
	return func(ctx context.Context, command ...string) (client.Reply, error) {
		return l.gateway.Do(ctx, gateway.Target{Node: addr}, command...)
	}
}

// fields runs INFO or CLUSTER INFO. An application's user may lack the right to those, and then gets no fields.
func (l *Layout) fields(ctx context.Context, addr string, command ...string) (client.Info, error) {
	reply, err := l.sender(addr)(ctx, command...)
	if gateway.Unavailable(err) {
		return nil, nil
	}
	return client.ParseInfo(reply.Text), err
}

func (l *Layout) newOwner(ctx context.Context, addr string, slots *hashslot.SlotSet) (Owner, error) {
	endpoint, err := l.gateway.Endpoint(ctx, addr)
	if err != nil {
		return Owner{}, err
	}
	info, err := l.fields(ctx, addr, "INFO")
	return Owner{Endpoint: endpoint, Slots: *slots, Info: info}, err
}

func (l *Layout) addStandalone(ctx context.Context) error {
	owner, err := l.newOwner(ctx, l.start, hashslot.All())
	if owner.Info["master_link_status"] == "down" {
		return errors.New(l.start + " is not connected to its primary, so it may lack keys")
	}
	l.Owners = []Owner{owner}
	return err
}

func (l *Layout) addPrimaries(ctx context.Context) error {
	table, err := ClusterNodes(ctx, l.start, l.sender(l.start))
	if err != nil {
		return fmt.Errorf("cannot list the nodes of the cluster: %w", err)
	}
	s := &discovery{ctx: ctx, gateway: l.gateway}
	for _, line := range dialable(table) {
		isReplaced := line.Flags.Any(wire.Failed) && line.Slots.Empty()
		if isReplaced || line.Flags.Any(wire.Replica) {
			continue
		}
		addr, own, err := l.reach(ctx, s.propose(l.start, line), line)
		switch {
		case err == nil:
			if err := l.addPrimary(ctx, addr, own); err != nil {
				return err
			}
		case !line.Slots.Empty():
			return fmt.Errorf("cannot reach the owner of %s: %w", DescribeSlots(line.Slots), err)
		}
	}
	slices.SortFunc(l.Owners, func(a, b Owner) int { return cmp.Compare(a.Addr, b.Addr) })
	return nil
}

// reach asks the node of a line for its own line. addr is the address by which the gateway knows that node.
func (l *Layout) reach(
	ctx context.Context, announced string, line nodesconf.Node,
) (addr string, own *nodesconf.Node, err error) {
	addr = l.gateway.Allow(announced)
	isOnlyAtSeed := addr != l.gateway.SeedEndpoint().At(announced).Addr
	if isOnlyAtSeed && line.Slots.Len() < hashslot.Slots {
		return "", nil, fmt.Errorf("%s has not answered, and %s may lead to other nodes too", announced, addr)
	}
	table, err := ClusterNodes(ctx, addr, l.sender(addr))
	if err != nil {
		return "", nil, err
	}
	if table.Myself().ID != line.ID {
		return "", nil, errors.New("another node answers at " + addr)
	}
	return addr, table.Myself(), nil
}

// addPrimary adds a node if its own line of CLUSTER NODES has slots.
func (l *Layout) addPrimary(ctx context.Context, addr string, line *nodesconf.Node) error {
	owner, err := l.newOwner(ctx, addr, line.Slots)
	switch {
	case err != nil:
		return err
	case len(line.Open) > 0:
		return fmt.Errorf("%s is migrating slot %d; try again when it has finished", addr, line.Open[0].Slot)
	case owner.Info.Int("shard_id") == client.CoordinatorShard && owner.Info.Int("shard_open_move") != 0:
		return errors.New("slots are moving between the shards; try again when they have finished, " +
			"or after QUORUM SHARD PAUSE")
	case line.Slots.Empty():
		return nil
	}
	state, err := l.fields(ctx, addr, "CLUSTER", "INFO")
	owner.epoch = line.Epoch
	// A group's leader that has lost its majority reports itself as a replica.
	owner.isDown = state["cluster_state"] == "fail" || owner.Info.IsReplica()
	l.Owners = append(l.Owners, owner)
	return err
}

func (l *Layout) checkCoverage() error {
	missing := hashslot.All()
	for _, o := range l.Owners {
		if twice := o.Slots.Without(missing); !twice.Empty() {
			return fmt.Errorf("both %s and another node claim %s", o.Addr, DescribeSlots(twice))
		}
		missing = missing.Without(&o.Slots)
	}
	if !missing.Empty() {
		return errors.New("no node of the cluster serves " + DescribeSlots(missing))
	}
	for _, o := range l.Owners {
		if o.isDown {
			return fmt.Errorf("%s owns %s, but its shard or the cluster is down", o.Addr, DescribeSlots(&o.Slots))
		}
	}
	return nil
}

// Recheck returns an error unless each slot has stayed with its owner since ReadLayout.
func (l *Layout) Recheck(ctx context.Context) error {
	const changed = "slots moved or a node failed during the run, so keys may have been missed"
	now, err := ReadLayout(ctx, l.gateway, l.start)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("%s: %w", changed, err)
	case !slices.EqualFunc(l.Owners, now.Owners, Owner.IsUnchanged):
		return errors.New(changed + "; try again")
	}
	return nil
}

// IsUnchanged reports whether a later reading shows the same owner with the same slots.
//
// It also notices a slot that has left and come back. That raises an epoch in a cluster with a bus. A group
// counts its moves, including the cancelled ones, which hide their keys for a moment.
func (o Owner) IsUnchanged(now Owner) bool {
	moves := func(info client.Info) int64 {
		return info.Int("shard_moves_released") + info.Int("shard_moves_cancelled")
	}
	return o.Addr == now.Addr && o.Slots == now.Slots && o.epoch == now.epoch && moves(o.Info) == moves(now.Info)
}

// OwnerOf returns the index in Owners of the server that has a key.
func (l *Layout) OwnerOf(key string) int {
	slot := hashslot.Slot([]byte(key))
	for i := range l.Owners {
		if l.Owners[i].Slots.Has(slot) {
			return i
		}
	}
	panic("BUG: a layout lacks slot " + strconv.Itoa(slot))
}

// String returns a phrase such as "all 16384 slots on 3 shards", or the address of a server outside of a cluster.
func (l *Layout) String() string {
	switch {
	case !l.isCluster:
		return l.start
	case len(l.Owners) == 1:
		return fmt.Sprintf("all %d slots on 1 shard", hashslot.Slots)
	}
	return fmt.Sprintf("all %d slots on %d shards", hashslot.Slots, len(l.Owners))
}

// Summary returns the last line of a tool that has covered one database on all owners.
func (l *Layout) Summary(db int) string {
	var others int64
	for _, o := range l.Owners {
		others += o.Info.Keys() - o.Info.Databases()[db]
	}
	text := fmt.Sprintf("Covered database %d of %s.", db, l)
	if others > 0 {
		text += fmt.Sprintf(" Not included: %d key(s) in other databases.", others)
	}
	return text
}

// DescribeSlots returns a phrase such as "8192 of 16384 slots (0-8191)". It leaves out a long list of ranges.
func DescribeSlots(slots *hashslot.SlotSet) string {
	const maxListBytes = 100
	text := fmt.Sprintf("%d of %d slots", slots.Len(), hashslot.Slots)
	if list := slots.Text(); list != "" && len(list) <= maxListBytes {
		text += " (" + list + ")"
	}
	return text
}
