package shards

import (
	"encoding/json"
	"errors"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
)

// MaxShards is the size of the largest cluster.
const MaxShards = 64

// ID is the number of a shard. It outlasts a recovery of the shard's group. 0 is no shard.
type ID int

// Coordinator is the shard that changes the map. It cannot be removed.
const Coordinator ID = 1

// Map describes the whole cluster. A value never changes: a change makes a copy with the next version.
type Map struct {
	Cluster string // a random name
	Version uint64
	Shards  []Shard // in the order of their IDs, so the coordinator is the first
	LastID  ID

	Move        Move            `json:",omitzero"`  // the move in progress, or zero
	Completed   uint64          `json:",omitempty"` // the number of the last move that has succeeded
	Failures    int             `json:",omitempty"` // number of failed moves since the last success
	LastError   string          `json:",omitempty"` // why the latest move failed
	PausedUntil clock.UnixMilli `json:",omitempty"` // no move opens before this Unix time in milliseconds

	// ByHand says that an operator has assigned the slots. The coordinator then changes Shard.Goal only to finish a
	// drain.
	ByHand bool `json:",omitempty"`
	// AvoidsEviction says that a move fails rather than make a cache evict keys.
	AvoidsEviction bool `json:",omitempty"`
}

// Move is one attempt to move some slots.
type Move struct {
	Number         uint64 // the map version that started the move; 0 for no move
	Source, Target ID
	Slots          SlotSet
}

// Encode returns m in its wire format, which is JSON.
func (m *Move) Encode() []byte { return encode(m) }

// DecodeMove is the inverse of Encode.
func DecodeMove(text []byte) (*Move, error) {
	m := new(Move)
	return m, json.Unmarshal(text, m)
}

func (m *Move) involves(id ID) bool { return m.Source == id || m.Target == id }

// State is what the coordinator intends for a shard.
type State string

// The states of a shard.
const (
	Joining  State = "joining" // gets no slots until all other shards know the new shard
	Active   State = "active"
	Draining State = "draining" // removed from the map once the last slot has moved away
)

// Shard is one group in the map.
type Shard struct {
	ID      ID
	Group   string // the recovery.Origin of the group's name
	Members []quorum.Addr
	State   State
	// Recovering says that Group has replaced another group, and must not serve yet.
	Recovering bool   `json:",omitempty"`
	Since      uint64 // the version of the map that first named Group

	Slots SlotSet // the slots that the shard owned when the last move ended
	Goal  SlotSet // the slots that the shard should own after all moves
}

func (s Shard) lacksMembers() bool { return len(s.Members) == 0 }

// Shard returns the shard with an ID, or nil.
func (m *Map) Shard(id ID) *Shard { return m.find(func(s Shard) bool { return s.ID == id }) }

// shardOf returns the shard that the named group serves, or nil.
func (m *Map) shardOf(group string) *Shard {
	return m.find(func(s Shard) bool { return s.Group == group })
}

func (m *Map) find(matches func(Shard) bool) *Shard {
	if m == nil {
		return nil
	}
	if i := slices.IndexFunc(m.Shards, matches); i >= 0 {
		return &m.Shards[i]
	}
	return nil
}

// version returns m.Version, or 0 if m is nil.
func (m *Map) version() uint64 {
	if m == nil {
		return 0
	}
	return m.Version
}

// hasClosed reports whether the map shows that a move is over, with either outcome.
func (m *Map) hasClosed(move *Move) bool {
	return m.Version >= move.Number && m.Move.Number != move.Number
}

// Pending counts the slots that have yet to move to their planned shard.
func (m *Map) Pending() (slots int) {
	for i := range m.Shards {
		s := &m.Shards[i]
		slots += s.Goal.Without(&s.Slots).Len()
	}
	return slots
}

// next returns a copy with the next version, which the caller may change.
func (m *Map) next() *Map {
	next := *m
	next.Version++
	next.Shards = slices.Clone(m.Shards)
	return &next
}

var errMalformedMap = errors.New("the map lacks its coordinator, the members of a shard, or a party of its move")

// check returns an error if a map from outside lacks something that this package relies on. It accepts nil.
func (m *Map) check() error {
	if m == nil {
		return nil
	}
	hasCoordinator := len(m.Shards) > 0 && m.Shards[0].ID == Coordinator
	lacksMembers := slices.ContainsFunc(m.Shards, Shard.lacksMembers)
	lacksParty := m.Move.Number != 0 && (m.Shard(m.Move.Source) == nil || m.Shard(m.Move.Target) == nil)
	if !hasCoordinator || lacksMembers || lacksParty {
		return errMalformedMap
	}
	return nil
}
