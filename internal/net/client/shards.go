package client

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// CoordinatorShard is the ID of the shard that keeps the map of a cluster of groups. Only its ShardList is always up to
// date.
const CoordinatorShard = 1

// ShardList is the reply of QUORUM SHARD LIST: a cluster of groups, as one of its members knows it.
type ShardList struct {
	Cluster     string     `json:"cluster"`   // the cluster's random name
	ThisShard   int64      `json:"thisShard"` // the ID of the shard that has replied
	SlotsToMove int64      `json:"slotsToMove"`
	PausedMs    int64      `json:"pausedMs"`  // milliseconds until moves may start again
	Move        *ShardMove `json:"move"`      // the move in progress, or nil
	LastError   string     `json:"lastError"` // why the last move has failed; "" after a success
	Shards      []Shard    `json:"shards"`    // in the order of their IDs
}

// ShardMove is one attempt to move slots between two shards.
type ShardMove struct {
	Source int64  `json:"source"`
	Target int64  `json:"target"`
	Slots  string `json:"slots"` // human-readable ranges
}

// Shard is one group of a ShardList.
type Shard struct {
	ID      int64    `json:"id"`
	State   string   `json:"state"`   // active, joining, draining, recovering or down
	Leader  string   `json:"leader"`  // host:port of the last known leader, or ""
	Members []string `json:"members"` // as in quorum-members
	Slots   int64    `json:"slots"`   // number of slots served now
	Goal    int64    `json:"goal"`    // number of slots once all moves are done
	Problem string   `json:"problem"` // why the shard is down or waiting, or ""
}

// ParseShardList reads the reply of QUORUM SHARD LIST.
func ParseShardList(r Reply) *ShardList {
	list := &ShardList{
		Cluster: r.Field("cluster").Text, ThisShard: r.Field("this-shard").Int(),
		SlotsToMove: r.Field("slots-to-move").Int(), PausedMs: r.Field("paused-ms").Int(),
		LastError: r.Field("last-error").Text,
	}
	if move := r.Field("move"); !move.Nil {
		list.Move = &ShardMove{move.Field("source").Int(), move.Field("target").Int(), move.Field("slots").Text}
	}
	for _, s := range r.Field("shards").Elems {
		list.Shards = append(list.Shards, Shard{
			ID: s.Field("id").Int(), State: s.Field("state").Text, Problem: s.Field("problem").Text,
			Leader: s.Field("leader").Text, Members: s.Field("members").Texts(),
			Slots: s.Field("slot-count").Int(), Goal: s.Field("goal-count").Int(),
		})
	}
	return list
}

// Shards returns the ID and the line of each shard in INFO shards, beginning with the coordinator. The IDs can have
// gaps.
func (i Info) Shards() iter.Seq2[int64, Info] {
	var ids []int64
	for name := range i {
		digits, isShard := strings.CutPrefix(name, "shard")
		if id, err := strconv.ParseInt(digits, 10, 64); isShard && err == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return func(yield func(int64, Info) bool) {
		for _, id := range ids {
			if !yield(id, i.Parts("shard"+strconv.FormatInt(id, 10))) {
				return
			}
		}
	}
}

// ShardTrouble says why the shards of a cluster of groups may not show each key once, even though all of them answer.
// It returns "" for any other set-up.
func (i Info) ShardTrouble() string {
	for id, shard := range i.Shards() {
		if shard["state"] == "recovering" {
			return fmt.Sprintf("shard %d is recovering, and shows none of its keys", id)
		}
	}
	if i.Int("shard_open_move") != 0 {
		return "slots are moving between the shards, so keys may be missed or counted twice"
	}
	return ""
}
