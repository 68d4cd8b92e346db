package topology

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"sigrun/internal/net/client"
)

// groups describes the cluster of groups that start is a member of.
func (s *discovery) groups(start *Node) {
	s.Kind, s.State, s.Problem = "shards", "ok", start.info["shard_problem"]
	s.Shards, s.Nodes = s.shardList(start), nil
	witnesses := make([]*Node, len(s.Shards.Shards))
	var all sync.WaitGroup
	for i, shard := range s.Shards.Shards {
		all.Go(func() {
			witness := start
			if shard.ID != start.info.Int("shard_id") {
				witness = s.askGroup(shard)
			}
			witnesses[i] = s.preferLeader(witness)
		})
	}
	all.Wait()

	for i, shard := range s.Shards.Shards {
		members := s.members(witnesses[i])
		if len(members) == 0 {
			members = s.silentMembers(shard, witnesses[i].Error)
		}
		for _, n := range members {
			n.Shard = shard.ID
		}
		s.Nodes = append(s.Nodes, members...)
		if witnesses[i].info.GroupOutage() != "" { // the other shards take a while to notice
			s.Shards.Shards[i].State = "down"
		}
		if witnesses[i].info["quorum_state"] != "ok" || shard.State == "down" {
			s.State = "degraded"
		}
	}
	s.addSlots(start)
}

// maxListSources is how many members are asked for the list of shards. Each one that hangs delays the result.
const maxListSources = 3

// shardList prefers the list of the coordinator, which alone knows what a new shard waits for. A member without a
// leader has no list, so the other shards come last. A user who may not run QUORUM gets what INFO says.
func (s *discovery) shardList(start *Node) *client.ShardList {
	list := shardsInInfo(start.info)
	sources := []*Node{start}
	for _, shard := range list.Shards {
		switch {
		case shard.ID == list.ThisShard || shard.State == "down":
		case shard.ID == client.CoordinatorShard:
			sources = slices.Insert(sources, 0, s.member(shard.Leader))
		default:
			sources = append(sources, s.member(shard.Leader))
		}
	}
	for _, source := range sources[:min(len(sources), maxListSources)] {
		reply, err := s.do(source, "QUORUM", "SHARD", "LIST")
		if err == nil {
			return client.ParseShardList(reply)
		}
	}
	return list
}

// shardsInInfo builds a shard list from INFO. The list lacks the open move, and names only the leader of each shard.
func shardsInInfo(info client.Info) *client.ShardList {
	list := &client.ShardList{ThisShard: info.Int("shard_id"), SlotsToMove: info.Int("shard_slots_to_move")}
	for id, line := range info.Shards() {
		list.Shards = append(list.Shards, client.Shard{
			ID: id, State: line["state"], Leader: line["leader"], Members: []string{line["leader"]},
			Slots: line.Int("slots"), Goal: line.Int("goal"),
		})
	}
	return list
}

// askGroup returns the first member of a shard that answers, or else its leader with the error.
func (s *discovery) askGroup(shard client.Shard) (leader *Node) {
	others := slices.DeleteFunc(clientAddrs(shard), func(addr string) bool { return addr == shard.Leader })
	for _, addr := range append([]string{shard.Leader}, others...) {
		n := &Node{Addr: s.gateway.Allow(addr)}
		if s.ask(n) == nil {
			return n
		}
		leader = cmp.Or(leader, n)
	}
	return leader
}

// preferLeader returns the leader of a member that has answered for itself, as on its local port. Only the leader's
// figures count for the shard. If there is no leader that answers, preferLeader returns the member.
func (s *discovery) preferLeader(member *Node) *Node {
	addr := member.info["quorum_leader"]
	if addr == "" || addr == member.info["quorum_self"] {
		return member
	}
	if leader := s.member(addr); s.ask(leader) == nil {
		return leader
	}
	return member
}

// clientAddrs returns the members of a shard without their quorum ports.
func clientAddrs(shard client.Shard) (addrs []string) {
	for _, member := range shard.Members {
		addr, _, _ := strings.Cut(member, "@")
		addrs = append(addrs, addr)
	}
	return addrs
}

// silentMembers describes a shard of which no member has answered.
func (s *discovery) silentMembers(shard client.Shard, failure string) (nodes []*Node) {
	for _, addr := range clientAddrs(shard) {
		n := s.member(addr)
		n.Role, n.Error = Primary, cmp.Or(failure, "This server is no longer a member of a group.")
		if addr != shard.Leader {
			n.Role, n.Primary, n.Error = Replica, shard.Leader, "No member of this shard answers."
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// addSlots gives the slots of each shard to the member that start takes for its leader.
func (s *discovery) addSlots(start *Node) {
	table, err := s.tableOf(start)
	if err != nil {
		return // only the slot ranges are missing then
	}
	for _, line := range table.Nodes {
		addr := line.Address.IP + ":" + strconv.Itoa(line.Address.Port)
		i := slices.IndexFunc(s.Nodes, func(n *Node) bool { return sameAddr(n.Addr, addr) })
		if i < 0 {
			continue
		}
		for first, last := range line.Slots.Ranges() {
			s.Nodes[i].Slots = append(s.Nodes[i].Slots, [2]int{first, last})
		}
	}
}

// sameAddr ignores the brackets around an IPv6 address, which CLUSTER NODES leaves out.
func sameAddr(a, b string) bool { return client.Endpoint{}.At(a).Addr == client.Endpoint{}.At(b).Addr }
