package topology

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/gateway"
)

// SlotOwners returns the address of the primary of each hash slot. Outside a cluster, node owns all slots.
//
// Unlike Primaries, it is for callers that must not miss a key. It returns an error if it cannot read the topology,
// if node is a disconnected replica, if a slot has no owner, or if the keys of a slot are split between two nodes.
func SlotOwners(ctx context.Context, g *gateway.Gateway, node string) ([]string, error) {
	start := &Node{Addr: cmp.Or(node, g.Seed())}
	hello, err := g.Do(ctx, gateway.Target{Node: start.Addr}, "HELLO", "2")
	if err != nil {
		return nil, err
	}
	if hello.Field("mode").Text != "cluster" {
		// A user without INFO cannot tell, and gets the keys that any other client of the replica would.
		info, _ := g.Do(ctx, gateway.Target{Node: start.Addr}, "INFO", "replication")
		if client.ParseInfo(info.Text)["master_link_status"] == "down" {
			return nil, errors.New(start.Addr + " is not connected to its primary, so it may lack keys")
		}
		return slices.Repeat([]string{start.Addr}, hashslot.Slots), nil
	}

	s := &survey{Topology: Topology{Nodes: []*Node{start}}, ctx: ctx, gateway: g}
	if _, err := s.clusterNodes(start); err != nil {
		return nil, fmt.Errorf("cannot list the nodes of the cluster: %w", err)
	}
	// A cluster of groups shows no open slots. Any other cluster lacks this section.
	moves, _ := s.do(start, "INFO", "shards")
	if client.ParseInfo(moves.Text).Int("shard_open_move") != 0 {
		return nil, errors.New("slots are moving between the shards; try again when they have finished, " +
			"or after QUORUM SHARD PAUSE")
	}
	owners := make([]string, hashslot.Slots)
	for _, n := range s.Nodes {
		isMigrating := len(n.Slots) > 0 && len(s.keyMigrations(n, func(id string) string { return id })) > 0
		if isMigrating {
			return nil, errors.New(n.Addr + " is migrating slots; try again when it has finished")
		}
		for _, r := range n.Slots {
			for slot := r[0]; slot <= r[1]; slot++ {
				owners[slot] = n.Addr
			}
		}
	}
	if slot := slices.Index(owners, ""); slot >= 0 {
		return nil, fmt.Errorf("no node of the cluster serves slot %d", slot)
	}
	return owners, nil
}
