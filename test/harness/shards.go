package harness

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
)

// Sharded is a member of a group that can be a shard.
var Sharded = Sigrun.With("cluster-enabled yes", "quorum-sharded yes")

// Shards is some quorum groups, of which the first is to be the coordinator of a cluster.
type Shards struct {
	Groups []*Group
	t      testing.TB
}

// StartShards starts groups of so many members each, and returns when all have formed. They are in no cluster yet.
func StartShards(t testing.TB, groups, members int, settings ...string) *Shards {
	t.Helper()
	s := &Shards{t: t}
	for range groups {
		g := PlanGroup(t, slices.Repeat([]Kind{Sharded.With(settings...)}, members)...)
		for _, m := range g.Members {
			m.Start()
		}
		s.Groups = append(s.Groups, g)
	}
	for _, g := range s.Groups {
		g.Settle()
	}
	return s
}

// ShardsOf joins groups that are running.
func ShardsOf(t testing.TB, groups ...*Group) *Shards { return &Shards{Groups: groups, t: t} }

// Leader waits for the leader of a group, and returns its local port.
func (s *Shards) Leader(group int) *Node { return s.Groups[group].Leader().Node }

// Coordinator is the Leader of the first group.
func (s *Shards) Coordinator() *Node { return s.Leader(0) }

// BeginAdding asks the coordinator to add some groups. With none, the first group only becomes the coordinator.
func (s *Shards) BeginAdding(groups ...int) {
	s.t.Helper()
	command := []string{"QUORUM", "SHARD", "ADD"}
	for _, i := range groups {
		command = append(command, s.Groups[i].Members[0].Listed)
	}
	// a short quorum-timeout may fail it on a busy machine
	s.Coordinator().AwaitReply(strings.Join(command, " "), "+OK")
}

// Add is BeginAdding and AwaitMoves.
func (s *Shards) Add(groups ...int) {
	s.t.Helper()
	s.BeginAdding(groups...)
	s.AwaitMoves()
}

// Remove drains a group, and waits until it has left the cluster.
func (s *Shards) Remove(group int) {
	s.t.Helper()
	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "REMOVE", s.Groups[group].Members[0].Listed)
	s.AwaitMoves()
	s.Leader(group).AwaitField("shard_id", "0")
}

// AwaitMoves waits until all slots are at their goals, all shards are active, and their leaders know that.
func (s *Shards) AwaitMoves() {
	s.t.Helper()
	Await(s.t, "the end of all moves", func() bool {
		coordinator := s.Coordinator().Info("shards")
		for name, value := range coordinator {
			if !strings.HasPrefix(name, "shard_") && !strings.HasPrefix(value, "state=active") {
				return false
			}
		}
		for i := range s.Groups {
			info := s.Leader(i).Info("shards")
			isMember := info["shard_id"] != "0"
			if isMember &&
				(info["shard_map_version"] != coordinator["shard_map_version"] || info["shard_problem"] != "") {
				return false
			}
		}
		return coordinator["shard_slots_to_move"] == "0" && coordinator["shard_open_move"] == "0"
	})
}

// Owner returns the group that serves a key now.
func (s *Shards) Owner(key string) (owner *Group) {
	s.t.Helper()
	Await(s.t, "an owner of "+key, func() bool {
		i := slices.IndexFunc(s.Groups, func(g *Group) bool { return !g.Leader().Try("EXISTS", key).IsError() })
		if i >= 0 {
			owner = s.Groups[i]
		}
		return i >= 0
	})
	return owner
}

// Move asks for the slot of a key to go to a group, and does not wait.
func (s *Shards) Move(key string, group int) {
	s.t.Helper()
	slot := strconv.Itoa(hashslot.Slot([]byte(key)))
	s.Coordinator().Expect("+OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE",
		s.Leader(group).Do("CLUSTER", "MYID").Text)
}

// Keys counts the keys that all groups serve in database 0.
func (s *Shards) Keys() (sum int64) {
	for i := range s.Groups {
		sum += s.Leader(i).Do("DBSIZE").Int()
	}
	return sum
}

// Do sends a command to the group that serves its key, which is the second word. It follows one move of that key.
func (s *Shards) Do(args ...string) (reply testkit.Reply) {
	s.t.Helper()
	Await(s.t, "a shard that takes "+args[0], func() bool {
		reply = s.Owner(args[1]).Leader().Try(args...)
		return !reply.IsError() || !strings.HasPrefix(reply.Text, "MOVED ")
	})
	return reply
}
