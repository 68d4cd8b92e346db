package shards

import (
	"encoding/json"
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/quorum"
)

// SlotSet is a set of hash slots.
type SlotSet = hashslot.SlotSet

// Record is what a group keeps about the cluster in its log and its snapshots. A value never changes: a change makes
// a copy. The zero value is a new group that has no slots and belongs to no cluster.
type Record struct {
	Shard ID      `json:",omitempty"` // 0 unless the group is part of a cluster
	Slots SlotSet // the slots whose data the group holds; served unless Recovered
	Step  Step    `json:",omitzero"`
	// Arrivals is a counter that is incremented when clients may be redirected here for new slots, and again when the
	// shard starts serving them.
	Arrivals uint64 `json:",omitempty"`
	// Recovered says that the group may have forgotten part of its log. It serves nothing until the coordinator admits
	// it.
	Recovered bool `json:",omitempty"`
	// Restored is the set of slots covered by the backup file from which this new group loaded its keys. It is empty if
	// there was no file, or if the file did not say.
	Restored SlotSet `json:",omitzero"`

	// Map is the newest map that the group has seen. A removed shard keeps it to redirect clients.
	Map              *Map   `json:",omitempty"`
	CoordinatorGroup string `json:"HomeGroup,omitempty"` // only maps from this group are accepted
	Peers            []Peer `json:",omitempty"`          // last known state of the other shards
	// Removed is the shards that the coordinator has taken out of the map, until that is committed. A log that ends
	// before then may be a deposed leader's, whose successor has given them slots. So a recovery has to ask them.
	Removed []Shard `json:",omitempty"`
}

// Standalone returns the implied record of a group that has none. Such a group serves all slots.
func Standalone() *Record { return &Record{Slots: *hashslot.All()} }

// Phase is how far a shard has come in a move.
type Phase string

// The phases of a target, and then those of a source.
const (
	Importing Phase = "importing" // keys are arriving
	Ready     Phase = "ready"     // the target has all keys, and awaits the source's decision
	Owned     Phase = "owned"     // the target serves the slots
	Dropped   Phase = "dropped"   // the move has failed, and the copy is garbage
	Released  Phase = "released"  // the source has given the slots to the target
	Cancelled Phase = "cancelled" // the source keeps the slots
)

// Step is the last thing that a shard has done in a move.
type Step struct {
	Move
	Phase  Phase
	Reason string `json:",omitempty"` // why the source has cancelled
}

// is reports whether s is the given phase of the given move.
func (s *Step) is(phase Phase, of *Move) bool { return s.Phase == phase && s.Number == of.Number }

// Peer is what a shard knows about another.
type Peer struct {
	Shard ID
	Membership
	Down bool `json:",omitempty"` // no leader answers
}

// Encode returns the form of r in the feed and in snapshots, which is JSON.
func (r *Record) Encode() []byte { return encode(r) }

// DecodeRecord is the inverse of Encode.
func DecodeRecord(text []byte) (*Record, error) {
	r := new(Record)
	err := json.Unmarshal(text, r)
	if err == nil {
		err = r.Map.check()
	}
	if err == nil && slices.ContainsFunc(r.Removed, Shard.lacksMembers) {
		err = errMalformedMap
	}
	if err != nil {
		return nil, fmt.Errorf("the shard's record: %w", err)
	}
	return r, nil
}

func encode(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic("BUG: shards: " + err.Error())
	}
	return text
}

// IsRemoved reports whether the group has left a cluster. It then only sends clients on to the shards.
func (r *Record) IsRemoved() bool { return r.Map != nil && r.Shard == 0 }

// Served returns the slots that the shard serves. The set is read-only.
func (r *Record) Served() *SlotSet {
	if r.Recovered {
		return new(SlotSet)
	}
	return &r.Slots
}

// Incoming returns the slots whose keys are arriving, or have arrived and are not served yet. The set is read-only.
func (r *Record) Incoming() *SlotSet {
	if r.Step.Phase == Importing || r.Step.Phase == Ready {
		return &r.Step.Slots
	}
	return new(SlotSet)
}

// gainsSlots reports whether Arrivals has to grow. Once a target is Ready, the source may name it as the owner.
func (r *Record) gainsSlots(before *Record) bool {
	becomesReady := r.Step.Phase == Ready && before.Step.Phase != Ready
	return becomesReady || !r.Served().Without(before.Served()).Empty()
}

// Kept returns the slots whose keys must not be deleted. Any other keys are left over from a move.
func (r *Record) Kept() *SlotSet {
	var keepsMove bool
	switch phase := r.Step.Phase; {
	case r.Map == nil: // a new group may have loaded a backup
		return hashslot.All()
	case r.Recovered: // the coordinator may assign it the move's slots, but a partial import is useless
		keepsMove = phase == Ready || phase == Released
	case phase == Released: // the keys are still needed if the target or the Released entry is lost
		keepsMove = !r.Map.hasClosed(&r.Step.Move)
	default:
		keepsMove = phase == Importing || phase == Ready
	}
	if keepsMove {
		return r.Slots.Union(&r.Step.Slots)
	}
	return &r.Slots
}

// SlotsOf returns the slots for which this shard redirects clients to other. It corrects the map for moves in which
// this shard is further along than the map shows.
func (r *Record) SlotsOf(other *Shard) *SlotSet {
	slots := other.Slots.Without(r.Served())
	step := &r.Step
	if step.Phase == Released && step.Target == other.ID && !r.Recovered && !r.Map.hasClosed(&step.Move) {
		return slots.Union(&step.Slots)
	}
	return slots
}

// Others returns the shards in the map besides this one.
func (r *Record) Others() (others []*Shard) {
	if r.Map == nil {
		return nil
	}
	for i := range r.Map.Shards {
		if s := &r.Map.Shards[i]; s.ID != r.Shard {
			others = append(others, s)
		}
	}
	return others
}

// Peer returns what is known about another shard. Until that shard has sent a status, its first address in the map is
// assumed to be its leader.
func (r *Record) Peer(of *Shard) Peer {
	if i := r.peerIndex(of.ID); i >= 0 {
		return r.Peers[i]
	}
	p := Peer{Shard: of.ID, Membership: Membership{Group: of.Group, Leader: of.Members[0]}}
	for _, addr := range of.Members {
		p.Members = append(p.Members, Member{Addr: addr})
	}
	return p
}

func (r *Record) peerIndex(id ID) int {
	return slices.IndexFunc(r.Peers, func(p Peer) bool { return p.Shard == id })
}

// Contact is how to reach another shard.
type Contact struct {
	Shard ID
	Group string        // the group that is expected to answer
	Addrs []quorum.Addr // the members' addresses, which should include the leader's
}

// Contact returns how to reach another shard.
func (r *Record) Contact(s *Shard) Contact {
	peer := r.Peer(s)
	c := Contact{Shard: s.ID, Group: r.groupOf(s), Addrs: peer.addrs()}
	for _, addr := range s.Members { // either list may be the newer one
		if !slices.Contains(c.Addrs, addr) {
			c.Addrs = append(c.Addrs, addr)
		}
	}
	return c
}

// groupOf returns the name of the group whose statuses are accepted for a shard.
func (r *Record) groupOf(s *Shard) string {
	if s.ID == Coordinator {
		return r.CoordinatorGroup
	}
	return s.Group
}

// Find returns the shard in the map that has a member with this host:port for clients, or nil.
func (r *Record) Find(client string) *Shard {
	if r.Map == nil {
		return nil
	}
	for i := range r.Map.Shards {
		s := &r.Map.Shards[i]
		if slices.ContainsFunc(r.Contact(s).Addrs, func(a quorum.Addr) bool { return a.Client() == client }) {
			return s
		}
	}
	return nil
}
