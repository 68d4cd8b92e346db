package shards

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/topology"
)

// This file has what differs in a cluster of quorum groups. Its shards have numbers, and its moves can be paused.

// Coordinator is the number of a cluster's first shard. A single server or group counts as that shard.
const Coordinator = 1

// OwnNumber returns the shard that the server says it is. That is 0 if its group has yet to be added to a cluster, or
// has been removed from one.
func (s *Shard) OwnNumber() int {
	if isOutside(s.Info) {
		return 0
	}
	return max(int(s.Info.Int("shard_id")), Coordinator)
}

// Layout is what one server knows about its cluster of groups. It is zero for any other kind of server.
type Layout struct {
	Cluster string // the cluster's random name, or "" if the group is in none
	Version int64  // version of the cluster's shard map
	// Addrs has the host:port of some members of each shard, by the shard's number. The likely leader comes first.
	Addrs map[int][]string
}

// Layout returns what the server's INFO says about its cluster.
func (s *Shard) Layout() Layout {
	l := Layout{s.Info["shard_cluster"], s.Info.Int("shard_map_version"), map[int][]string{}}
	for number, addr := range leaders(s.Info) {
		l.Addrs[number] = []string{addr}
	}
	return l
}

// LayoutIn returns what a shard's record says about its cluster. The layout is zero if the record is malformed.
func LayoutIn(encoded []byte) Layout {
	record, err := shards.DecodeRecord(encoded)
	if err != nil || record.Map == nil {
		return Layout{}
	}
	l := Layout{record.Map.Cluster, int64(record.Map.Version), map[int][]string{}}
	for i := range record.Map.Shards {
		shard := &record.Map.Shards[i]
		addrs := []string{record.Peer(shard).Leader.Client()}
		for _, member := range record.Contact(shard).Addrs {
			addrs = append(addrs, member.Client())
		}
		l.Addrs[int(shard.ID)] = addrs
	}
	return l
}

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

// askGroups returns all shards that a member's INFO names, in the order of their numbers. Each tells its slots itself.
func (seed Seed) askGroups(ctx context.Context, info client.Info) (set Set, err error) {
	addrs := leaders(info)
	for _, number := range slices.Sorted(maps.Keys(addrs)) {
		set = append(set, &Shard{Conn: seed.conn(seed.At(addrs[number])), Number: number})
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

// bypassRelay returns a connection to the leader of a single group with cluster-enabled, which has answered INFO on c.
// A follower relays that question, but redirects commands with keys. Behind a forwarded port, only c itself works.
func (seed Seed) bypassRelay(ctx context.Context, c *remote.Conn, info client.Info) *remote.Conn {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	leader := seed.conn(seed.At(info["quorum_leader"]))
	defer leader.Close()
	if own, err := leader.Info(ctx, "server"); err != nil || own["run_id"] != info["run_id"] {
		return c
	}
	return leader
}

// movePauseSeconds covers the start of the snapshots and the next attempt. If a move does begin too early, the backup
// notices that from the records in the snapshots.
const movePauseSeconds = "10"

// pauseMoves lets no further move begin in a cluster of groups. The pause ends by itself.
func (set Set) pauseMoves(ctx context.Context) error {
	coordinator := set[0]
	if coordinator.Number == 0 {
		return nil
	}
	if _, err := coordinator.Conn.Do(ctx, "QUORUM", "SHARD", "PAUSE", movePauseSeconds); err != nil {
		return err
	}
	info, err := coordinator.Conn.Info(ctx, "shards")
	if err == nil && info["shard_open_move"] != "0" {
		return coordinator.unsettled("is finishing a move of slots")
	}
	return err
}
