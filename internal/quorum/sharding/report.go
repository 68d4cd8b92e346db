package sharding

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/quorum/shards"
)

// report is what the machine knew after its last step, for readers without a worker lock. It never changes.
type report struct {
	members   []shards.Member
	statuses  map[shards.ID]*shards.Status // the last status received from each other shard
	obstacles map[shards.ID]string         // what each joining or recovering shard waits for
	isClaimed bool
	problem   string // a problem that only the state machine knows of, or ""

	wantsSizes bool
}

func newReport(m *shards.Machine, record *shards.Record, self *shards.Self) *report {
	r := &report{members: self.Members, statuses: map[shards.ID]*shards.Status{}, obstacles: map[shards.ID]string{}}
	for _, other := range record.Others() {
		r.statuses[other.ID], r.obstacles[other.ID] = m.StatusOf(other.ID), m.BlockedReason(other)
	}
	r.isClaimed, r.wantsSizes = m.Claimed() != "", m.WantsSizes()
	switch unheard := m.Unheard(); {
	case r.isClaimed && !record.Recovered:
		r.problem = m.Claimed()
	case len(unheard) > 0:
		r.problem = fmt.Sprintf("this recovered coordinator serves nothing until shard %d answers", unheard[0])
	}
	return r
}

// counts holds statistics of the slot moves that this member has handled as the leader, since the server started.
type counts struct {
	released, cancelled, owned atomic.Int64 // numbers of moves, by outcome
	sentBytes                  atomic.Int64
	lastHold                   atomic.Int64 // how long the last handover paused its slots, in ns
}

// note counts a move if the record after shows that it has just been released, cancelled or taken over.
func (c *counts) note(before, after *shards.Record) {
	counters := map[shards.Phase]*atomic.Int64{
		shards.Released: &c.released, shards.Cancelled: &c.cancelled, shards.Owned: &c.owned,
	}
	if counter := counters[after.Step.Phase]; counter != nil && after.Step != before.Step {
		counter.Add(1)
	}
}

// Info is what this member knows about its cluster.
type Info struct {
	Record  *shards.Record
	Map     *shards.Map // Record.Map, or an empty map if that is nil
	Shards  []ShardInfo // all shards in the map, ordered by ID
	Problem string      // what an operator has to repair, or ""
	// HiddenSlots counts the slots that the shard does not serve, and that had keys at its last step or record.
	HiddenSlots int64

	// These statistics cover only the periods in which this member was the leader.
	Released, Cancelled, Owned int64         // numbers of moves, by outcome
	SentBytes                  int64         // bytes sent to the targets of moves
	LastHold                   time.Duration // how long the last handover paused its slots here
}

// ShardInfo describes one shard.
type ShardInfo struct {
	*shards.Shard
	Peer    shards.Peer     // for this member's own shard, its membership comes from the group
	Served  *shards.SlotSet // the slots for which clients are sent to this shard
	Bytes   int64           // the size of the shard's data; -1 if unknown
	Problem string          // why the shard is down or waiting, or ""
}

// Condition is one word for the shard: down, recovering, or else its state in the map.
func (s *ShardInfo) Condition() string {
	switch {
	case s.Peer.Down:
		return "down"
	case s.Recovering:
		return "recovering"
	}
	return string(s.State)
}

// IsSharded reports whether the group is part of a cluster, or is meant to become one. It needs no worker lock.
func (s *Service) IsSharded() bool {
	return s.Current().Map != nil || s.Config.Bool(config.QuorumSharded)
}

// Info returns the present figures. It needs no worker lock.
func (s *Service) Info() Info {
	record, c := s.Current(), &s.counts
	info := Info{
		Record: record, Map: cmp.Or(record.Map, new(shards.Map)),
		HiddenSlots: s.routing.withKeys.Load(),
		Released:    c.released.Load(), Cancelled: c.cancelled.Load(), Owned: c.owned.Load(),
		SentBytes: c.sentBytes.Load(), LastHold: time.Duration(c.lastHold.Load()),
	}
	for i := range info.Map.Shards {
		info.Shards = append(info.Shards, s.describe(record, &info.Map.Shards[i]))
	}
	info.Problem = s.problem(&info)
	return info
}

func (s *Service) describe(record *shards.Record, shard *shards.Shard) ShardInfo {
	if shard.ID == record.Shard {
		group, _ := s.Member.Status()
		own := shards.Peer{Shard: shard.ID, Membership: membershipOf(&group.Status), Down: !group.Served}
		return ShardInfo{Shard: shard, Peer: own, Served: record.Served(), Bytes: s.dataBytes()}
	}
	info := ShardInfo{Shard: shard, Peer: record.Peer(shard), Served: record.SlotsOf(shard), Bytes: -1}
	var last *shards.Status
	var failure error
	if t := s.leadership.Load(); t != nil {
		last, failure = t.links.state(shard.ID)
		info.Problem = t.report.Load().obstacles[shard.ID]
	}
	switch {
	case last != nil:
		info.Bytes = last.Bytes
	case failure != nil:
		info.Problem = failure.Error()
	case info.Peer.Down:
		info.Problem = "it has no leader that answers"
	}
	return info
}

// stuckFailures is how many moves in a row have to fail before that counts as a problem. A failover cancels one.
const stuckFailures = 3

// problem returns the most urgent thing that an operator has to repair, or "".
func (s *Service) problem(info *Info) string {
	if err := s.Ready(); err != nil {
		return err.Error()
	}
	for _, shard := range info.Shards {
		if shard.Peer.Down && shard.ID != info.Record.Shard {
			return fmt.Sprintf("shard %d is down: %s", shard.ID, shard.Problem)
		}
	}
	if m := info.Map; m.Failures >= stuckFailures {
		return fmt.Sprintf("the last %d moves have failed: %s", m.Failures, m.LastError)
	}
	return ""
}

// Ready returns why a member should get no clients, or nil. It needs no worker lock.
func (s *Service) Ready() error {
	record := s.Current()
	if t := s.leadership.Load(); t != nil && t.report.Load().problem != "" {
		return errors.New(t.report.Load().problem)
	}
	switch {
	case record.Recovered:
		return errors.New("this group has been recovered, and serves nothing until the coordinator admits it")
	case record.IsRemoved():
		return shards.ErrRemoved
	case record.Map == nil && record.Slots.Empty():
		return errors.New("this group has no slots yet. Run QUORUM SHARD ADD")
	}
	return nil
}
