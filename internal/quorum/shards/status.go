package shards

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/quorum"
)

// Member is a member of a group, as far as clients care.
type Member struct {
	Addr      quorum.Addr
	LocalPort int          `json:",omitempty"`
	Ports     quorum.Ports `json:",omitzero"`
	Down      bool         `json:",omitempty"` // the member cannot serve reads
}

// Membership is who makes up a group. It has at least its leader among its members.
type Membership struct {
	Group   string // the recovery.Origin of the group's name
	Term    uint64
	Leader  quorum.Addr
	Members []Member
	// Arrivals is a copy of Record.Arrivals, a counter that grows when the group gains slots.
	Arrivals uint64 `json:",omitempty"`
}

// PortsOf returns the ports of the member at an address, or zero if they are not known.
func (r *Membership) PortsOf(addr quorum.Addr) quorum.Ports {
	for _, m := range r.Members {
		if m.Addr == addr {
			return m.Ports
		}
	}
	return quorum.Ports{}
}

func (r *Membership) addrs() (all []quorum.Addr) {
	for _, m := range r.Members {
		all = append(all, m.Addr)
	}
	return all
}

func (r *Membership) equal(other *Membership) bool {
	sameLeader := r.Group == other.Group && r.Term == other.Term && r.Leader == other.Leader
	return sameLeader && r.Arrivals == other.Arrivals && slices.Equal(r.Members, other.Members)
}

// Self is what a leader knows about its group besides the record.
type Self struct {
	Membership
	Databases int
	// NotReadyReason says why the group cannot become part of a cluster now, or is "".
	NotReadyReason string `json:"Unfit,omitempty"`
	// CrossSlot is the setting cluster-cross-slot, which only a cluster with a single shard can honor.
	CrossSlot bool `json:",omitempty"`
	// Settings is the digest of the shared settings and users: the coordinator's own, or those that another shard has
	// adopted.
	Settings string `json:",omitempty"`
	HasKeys  bool   `json:",omitempty"` // the group has keys in slots that it does not serve

	Bytes    int64 // size of the group's data, in memory and in the disk tier
	Capacity int64 `json:",omitempty"` // the most that Bytes can be; 0 for no limit
	// CacheCapacity is set instead of Capacity if the shard evicts keys.
	CacheCapacity int64 `json:",omitempty"`
}

// SetLimit sets Capacity or CacheCapacity.
func (s *Self) SetLimit(l Limit) {
	s.Capacity, s.CacheCapacity = l.Capacity, 0
	if l.Evicts {
		s.Capacity, s.CacheCapacity = 0, l.Capacity
	}
}

func (s *Self) limit() Limit {
	return Limit{Capacity: cmp.Or(s.Capacity, s.CacheCapacity), Evicts: s.CacheCapacity != 0}
}

// Progress is the part of a Record that other shards act on.
type Progress struct {
	Cluster          string `json:",omitempty"` // the cluster name from the group's map
	Shard            ID     `json:",omitempty"`
	MapVersion       uint64 `json:",omitempty"`
	CoordinatorGroup string `json:"HomeGroup,omitempty"`
	Recovered        bool   `json:",omitempty"`
	Standalone       bool   `json:",omitempty"` // the group serves all slots, and was never in a cluster
	Step             Step   `json:",omitzero"`
}

// Status is what a leader tells another, at each change and once a second. The other replies with its own.
// Nobody changes a Status once it is sent.
type Status struct {
	Self
	Progress
	Seq uint64   // orders the statuses of one term
	To  *Contact `json:",omitempty"` // in a request: whom the sender means to reach

	WantsSizes bool   `json:",omitempty"` // in a request: asks for Sizes
	Sizes      *Sizes `json:",omitempty"` // in the reply to a request with WantsSizes

	// These are nil if the receiver has them already.
	Map    *Map           `json:",omitempty"`
	Shared *quorum.Shared `json:",omitempty"` // only from the coordinator
}

// NewStatus builds the status to send to another shard. receiver is that shard's last status, or nil, and decides
// whether the map is included. r must be committed.
func NewStatus(r *Record, self Self, seq uint64, receiver *Status) *Status {
	s := &Status{Self: self, Progress: r.progress(), Seq: seq}
	hasMap := receiver != nil && receiver.Cluster == s.Cluster && receiver.MapVersion >= s.MapVersion
	if s.MapVersion != 0 && !hasMap {
		s.Map = r.Map
	}
	return s
}

func (r *Record) progress() Progress {
	p := Progress{Shard: r.Shard, CoordinatorGroup: r.CoordinatorGroup, Recovered: r.Recovered, Step: r.Step}
	if r.Map != nil {
		p.Cluster = r.Map.Cluster
	} else {
		p.Standalone = !r.Served().Empty()
	}
	if !r.awaitsMap() {
		p.MapVersion = r.Map.version()
	}
	return p
}

// Encode returns s in its wire format, which is JSON.
func (s *Status) Encode() []byte { return encode(s) }

// DecodeStatus is the inverse of Encode.
func DecodeStatus(text []byte) (*Status, error) {
	s := new(Status)
	err := json.Unmarshal(text, s)
	if err == nil && len(s.Members) == 0 {
		err = errors.New("it names no member")
	}
	if err = cmp.Or(err, s.Map.check()); err != nil {
		return nil, fmt.Errorf("the status of a shard: %w", err)
	}
	return s, nil
}

// Repeats reports whether s adds nothing to an earlier status that a Machine would act on. earlier may be nil.
func (s *Status) Repeats(earlier *Status) bool {
	if earlier == nil || s.Map != nil || s.Shared != nil {
		return false
	}
	return s.Progress == earlier.Progress && s.Membership.equal(&earlier.Membership) && s.Settings == earlier.Settings
}

// Precedes reports whether s is older than another status of the same group.
func (s *Status) Precedes(other *Status) bool {
	return s.Group == other.Group && cmp.Or(cmp.Compare(s.Term, other.Term), cmp.Compare(s.Seq, other.Seq)) < 0
}
