package deployment

import (
	"sigrun/internal/net/client"
	"sigrun/internal/quorum/shards"
)

// This file has what differs in a cluster of quorum groups. Its shards have numbers.

// Coordinator is the number of a cluster's first shard. A single server or group counts as that shard.
const Coordinator = client.CoordinatorShard

// OwnNumber returns the shard that the server says it is. That is 0 if its group has yet to be added to a cluster, or
// has been removed from one.
func (p *Primary) OwnNumber() int {
	if p.Info["shard_id"] == "0" && p.Info["shard_slots"] == "0" {
		return 0
	}
	return max(int(p.Info.Int("shard_id")), Coordinator)
}

// Layout is what one server knows about its cluster of groups. It is zero for any other kind of server.
type Layout struct {
	Cluster string // the cluster's random name, or "" if the group is in none
	Version int64  // version of the cluster's shard map
	// Addrs has the host:port of some members of each shard, by the shard's number. The likely leader comes first.
	Addrs map[int][]string
}

// Layout returns what the server's INFO says about its cluster.
func (p *Primary) Layout() Layout {
	l := Layout{p.Info["shard_cluster"], p.Info.Int("shard_map_version"), map[int][]string{}}
	for number, addr := range leaders(p.Info) {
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

// Members returns the host:port of each member of the server's quorum group. It is empty outside of a group.
func (p *Primary) Members() (addrs []string) {
	for member := range p.Info.Numbered("member") {
		addrs = append(addrs, member["addr"])
	}
	return addrs
}
