package shards

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/topology"
)

// This file has what differs in a cluster of quorum groups. Its shards have numbers, and its moves can be paused.

// Home is the number of a cluster's first shard. A single server or group counts as that shard.
const Home = 1

// Number returns the server's number in a cluster of groups.
func (s *Shard) Number() int { return max(int(s.Info.Int("shard_id")), Home) }

// IsInGroups reports whether the server is one of several shards that are quorum groups.
func (s *Shard) IsInGroups() bool { return s.Slots != nil && s.Info["shard_id"] != "" }

// leaders returns the address of each shard's leader, by the shard's number.
func leaders(info client.Info) map[int]string {
	all := map[int]string{}
	for number, shard := range info.Shards() {
		all[int(number)] = shard["leader"]
	}
	return all
}

// isOutside reports whether a member's group has yet to be added to a cluster, or has been removed from one.
func isOutside(info client.Info) bool { return info["shard_id"] == "0" && info["shard_slots"] == "0" }

// Groups returns a seed for each shard of the seed's cluster of groups, by the shard's number. Each stands Alone.
// version is that of the cluster's map. For any other kind of server, there are no seeds and the version is 0.
func (seed Seed) Groups(ctx context.Context) (groups map[int]Seed, version int64, err error) {
	seed.Alone = true
	set, err := seed.Find(ctx)
	if err != nil {
		return nil, 0, err
	}
	set.Close()
	groups = map[int]Seed{}
	for number, addr := range leaders(set[0].Info) {
		groups[number] = Seed{Endpoint: seed.At(addr), Timeout: seed.Timeout, Alone: true}
	}
	return groups, set[0].Info.Int("shard_map_version"), nil
}

// askGroups returns all shards that a member's INFO names, in the order of their numbers. Each tells its slots itself.
func (seed Seed) askGroups(ctx context.Context, info client.Info) (set Set, err error) {
	addrs := leaders(info)
	for _, number := range slices.Sorted(maps.Keys(addrs)) {
		set = append(set, &Shard{Conn: seed.conn(seed.At(addrs[number]))})
	}
	err = set.Each(ctx, func(ctx context.Context, _ int, s *Shard) error {
		table, err := topology.ClusterNodes(ctx, s.Conn.Addr, s.Conn.Do)
		if err != nil { // a new leader is probably about to be known
			return fmt.Errorf("%w: %w", errUnsettled, err)
		}
		s.Slots = table.Myself().Slots
		return nil
	})
	served := new(hashslot.SlotSet)
	for _, s := range set {
		if err == nil {
			served = served.Union(s.Slots)
		}
	}
	if missing := hashslot.Slots - served.Len(); err == nil && missing > 0 {
		err = fmt.Errorf("%w: no shard serves %d slots", errUnsettled, missing)
	}
	if err != nil {
		set.Close()
		return nil, err
	}
	return set, nil
}

// movePauseSeconds covers the start of the snapshots and the next attempt. If a move does begin too early, the backup
// notices that from the records in the snapshots.
const movePauseSeconds = "10"

// pauseMoves lets no further move begin in a cluster of groups. The pause ends by itself.
func (set Set) pauseMoves(ctx context.Context) error {
	home := set[0]
	if !home.IsInGroups() {
		return nil
	}
	if _, err := home.Conn.Do(ctx, "QUORUM", "SHARD", "PAUSE", movePauseSeconds); err != nil {
		return err
	}
	info, err := home.Conn.Info(ctx, "shards")
	if err == nil && info["shard_open_move"] != "0" {
		return home.unsettled("is finishing a move of slots")
	}
	return err
}
