package deployment

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// askCluster finds the primaries that a node knows. A node's view of the others may be stale, so each has to name its
// own slots.
func (d *Deployment) askCluster(ctx context.Context, node *Primary) error {
	table, err := ClusterNodes(ctx, node.Addr, node.Do)
	isOneGroup := node.Info.InGroup() && len(leaders(node.Info)) <= 1
	if remote.Unavailable(err) && isOneGroup { // its backup needs no right to CLUSTER
		d.Primaries = []*Primary{node}
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot list the nodes of the cluster: %w", err)
	}
	lines := d.noteNodes(node, table)
	found := make([]*Primary, len(lines))
	troubles := make([]error, len(lines))
	err = Each(ctx, lines, func(ctx context.Context, i int, line nodesconf.Node) (err error) {
		found[i], troubles[i], err = d.askPrimary(ctx, node, line)
		if err == nil || line.Slots.Empty() {
			return nil
		}
		err = fmt.Errorf("cannot reach the owner of %s: %w", DescribeSlots(line.Slots), err)
		if node.Info.InGroup() && remote.MayBeFailover(err) { // a new leader is probably about to be known
			return unsettledf("%w", err)
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, p := range slices.DeleteFunc(found, func(p *Primary) bool { return p == nil }) {
		p.IsShard = !isOneGroup
		if p.IsShard && p.Info.InGroup() {
			p.Number = p.OwnNumber()
		}
		if !p.Slots.Empty() {
			d.Primaries = append(d.Primaries, p)
		} else if p.Number != 0 {
			d.idle = append(d.idle, p)
		}
	}
	slices.SortFunc(d.Primaries, func(a, b *Primary) int {
		x, _ := a.Slots.First()
		y, _ := b.Slots.First()
		return x - y
	})
	d.trouble = cmp.Or(cmp.Or(troubles...), d.checkCoverage(), d.checkUp())
	return nil
}

// announced returns the address in a line of CLUSTER NODES.
func announced(asked client.Endpoint, line nodesconf.Node) client.Endpoint {
	e := asked.At(line.Address.DialAddr(false))
	e.Announced = line.Address.Hostname
	return e
}

// noteNodes notes the standbys and the other nodes that could be asked. It returns the lines of the primaries.
func (d *Deployment) noteNodes(asked *Primary, table *nodesconf.File) (primaries []nodesconf.Node) {
	hasSlots := map[string]bool{}
	for _, line := range table.Nodes {
		hasSlots[line.ID] = !line.Slots.Empty()
	}
	for _, line := range Dialable(table) {
		hasFailed := line.Flags.Any(wire.Failed)
		if !line.Flags.Any(wire.Replica) && (!hasFailed || hasSlots[line.ID]) {
			primaries = append(primaries, line)
		}
		if hasFailed {
			continue
		}
		d.others = append(d.others, announced(asked.Endpoint, line).Addr)
		if hasSlots[line.Primary] && !asked.Info.InGroup() {
			d.Standbys = append(d.Standbys, announced(asked.Endpoint, line))
		}
	}
	return primaries
}

// askPrimary asks the node of a line about itself, at its announced address as cluster clients would. The address that
// was asked may be a load balancer, or a follower that relays questions. So it stands in only for a node that has all
// slots, and may be behind a forwarded port.
func (d *Deployment) askPrimary(
	ctx context.Context, asked *Primary, line nodesconf.Node,
) (p *Primary, trouble, err error) {
	if !line.Flags.Any(wire.Myself) || line.Slots.Len() < hashslot.Slots {
		return d.askAt(ctx, announced(asked.Endpoint, line), line.ID)
	}
	if line.Address.IP != "" { // a node learns its address from the others
		const patience = 5 * time.Second
		limited, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		if p, trouble, err = d.askAt(limited, announced(asked.Endpoint, line), line.ID); err == nil {
			return p, trouble, nil
		}
	}
	return d.askAt(ctx, asked.Endpoint, line.ID)
}

// askAt asks the node with an ID for its slots. trouble says that it is moving some.
func (d *Deployment) askAt(ctx context.Context, at client.Endpoint, id string) (p *Primary, trouble, err error) {
	if p, err = d.seed.describe(ctx, at); err != nil {
		return nil, nil, err
	}
	defer p.Close()
	own, trouble, err := p.askSlots(ctx)
	if err != nil {
		return nil, nil, err
	}
	if own.ID != id {
		return nil, nil, remote.Markf(remote.ErrDisconnected, "another node answers at %s", at.Addr)
	}
	p.Slots, p.epoch = own.Slots, own.Epoch
	state, err := p.Do(ctx, "CLUSTER", "INFO")
	if err != nil && !remote.Refused(err) {
		return nil, nil, err
	}
	// A group's leader that has lost its majority reports itself as a replica.
	p.isDown = client.ParseInfo(state.Text)["cluster_state"] == "fail" || p.Info.IsReplica()
	return p, cmp.Or(p.shardTrouble(), trouble), nil
}

// shardTrouble returns what a coordinator knows to be under way in its cluster of groups.
func (p *Primary) shardTrouble() error {
	if text := p.Info.ShardTrouble(); text != "" && p.OwnNumber() == Coordinator {
		return unsettledf("%s; try again when that has ended, or after QUORUM SHARD PAUSE", text)
	}
	return nil
}

// endedMigrations are the final states in CLUSTER GETSLOTMIGRATIONS.
var endedMigrations = []string{"success", "failed", "cancelled"}

// askSlots returns a node's own line of CLUSTER NODES. trouble says that it is moving slots in or out.
func (p *Primary) askSlots(ctx context.Context) (own *nodesconf.Node, trouble, err error) {
	migrations, err := p.Do(ctx, "CLUSTER", "GETSLOTMIGRATIONS")
	if err != nil && !remote.Refused(err) { // older servers lack the command
		return nil, nil, err
	}
	table, err := ClusterNodes(ctx, p.Addr, p.Do)
	if err != nil {
		return nil, nil, err
	}
	const moving = "%s is moving slot %v; try again when it has finished"
	for _, m := range migrations.Elems {
		if !slices.Contains(endedMigrations, m.Field("state").Text) {
			trouble = unsettledf(moving, p.Addr, m.Field("slot_ranges").Text)
		}
	}
	if open := table.Myself().Open; len(open) > 0 {
		trouble = unsettledf(moving, p.Addr, open[0].Slot)
	}
	return table.Myself(), trouble, nil
}

// CheckSlots fails unless a shard itself still claims exactly its slots, and moves none in or out.
func (p *Primary) CheckSlots(ctx context.Context) error {
	if !p.IsShard {
		return nil
	}
	own, trouble, err := p.askSlots(ctx)
	if err := cmp.Or(err, trouble); err != nil || *own.Slots == *p.Slots {
		return err
	}
	return unsettledf("%s has gained or lost slots", p.Addr)
}

func (d *Deployment) checkCoverage() error {
	missing := hashslot.All()
	for _, p := range d.Primaries {
		if twice := p.Slots.Without(missing); !twice.Empty() {
			return unsettledf("both %s and another node claim %s", p.Addr, DescribeSlots(twice))
		}
		missing = missing.Without(p.Slots)
	}
	if !missing.Empty() {
		return unsettledf("no node of the cluster serves %s", DescribeSlots(missing))
	}
	return nil
}

func (d *Deployment) checkUp() error {
	for _, p := range d.Primaries {
		if p.isDown {
			return unsettledf("%s owns %s, but its shard or the cluster is down", p.Addr, DescribeSlots(p.Slots))
		}
	}
	return nil
}
