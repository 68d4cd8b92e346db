package shards

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/logs"
)

// Config is what a Machine needs. It does not change.
type Config struct {
	Timeout  time.Duration // the setting quorum-timeout
	MoveSize func() int64  // returns about how many bytes of data one move takes
	// HasKeys reports whether there are keys in any of these slots, none of which the shard serves.
	HasKeys func(slots *SlotSet) bool
	NewName func() string // returns a random name for a new cluster
	Logf    logs.Func
}

// Conditions are what a driver measures for each step.
type Conditions struct {
	Now  time.Duration // on a monotonic clock
	Wall clock.UnixMilli
	Self Self
	// Stored says that all members of this group have the record on their disks, as it was before this step.
	Stored bool
	// Committed is the newest record that is known to be committed.
	Committed *Record
}

// Machine is one shard's state machine in a cluster. It runs on the shard's leader, for one term. It is not safe for
// concurrent use.
//
// A step is At, any number of events, and Advance. No client's command may run meanwhile. Before the next one does,
// the driver puts a changed record into the feed, and applies Holding, Awaiting, Exporting and Importing.
type Machine struct {
	cfg    Config
	at     Conditions
	record *Record
	heard  map[ID]*Status // the newest status of each other shard

	export    *export       // nil unless this leader is sending slots
	importing uint64        // the number of the move whose stream is arriving, or 0
	readyAt   time.Duration // when this leader first saw the phase Ready
	retryAt   time.Duration // the coordinator opens no move before this
	claim     *Status       // status from a cluster that expects a lost shard at our addresses
	claimedAt time.Duration
	measured  measurement
}

// New returns the machine of a leader that has applied its whole log. record is the last one in that log.
func New(cfg Config, record *Record, now time.Duration) *Machine {
	return &Machine{cfg: cfg, record: record, heard: map[ID]*Status{}, readyAt: now}
}

// At begins a step of the state machine by setting the current conditions.
func (m *Machine) At(c Conditions) { m.at = c }

// Advance ends a step, and returns the record. The pointer is the same as before unless the record has changed.
func (m *Machine) Advance() *Record {
	for before := (*Record)(nil); before != m.record; { // the coordinator may itself be a move's source or target
		before = m.record
		m.recoverMap()
		m.syncWithMap()
		m.advanceSource()
		m.advanceTarget()
		m.advanceCoordinator()
	}
	r := m.record
	invariant.Assert(!r.Slots.Overlaps(r.Incoming()), "shards: a shard imports slots that it has")
	return r
}

// Idle reports whether only an event can change anything. Otherwise the driver makes several steps a second.
func (m *Machine) Idle() bool {
	r := m.record
	return m.export == nil && r.Step.Phase != Ready && !r.Recovered && !m.coordinatorHasWork()
}

// change replaces the record by a changed copy.
func (m *Machine) change(edit func(r *Record)) {
	next := *m.record
	edit(&next)
	if next.gainsSlots(m.record) {
		next.Arrivals++
	}
	m.record = &next
}

// Heard processes a status received from another shard's leader.
func (m *Machine) Heard(s *Status) {
	if s.Shard == 0 { // ignore groups outside of the cluster
		return
	}
	m.adoptMap(s)
	m.noteClaim(s)
	if m.isMember(s) {
		m.note(s)
	}
}

// ErrWrongGroup is returned by Replied when an unrelated group answers at a shard's addresses.
var ErrWrongGroup = errors.New("another group answers at its addresses")

// Replied reports the reply from the addresses of a shard. There is one request at a time for each shard, so a reply
// is never older than the one before. That is why only a reply can introduce a group that has replaced another.
//
// The error is ErrWrongGroup if the group is not that shard, and is not about to become it.
func (m *Machine) Replied(asked ID, s *Status) error {
	m.noteReplacement(asked, s)
	m.Heard(s)
	if expected := m.shard(asked); expected != nil && m.record.groupOf(expected) != s.Group {
		return ErrWrongGroup
	}
	return nil
}

// Lost reports that a shard has not replied for a while.
func (m *Machine) Lost(id ID) {
	delete(m.heard, id)
	if shard := m.record.Map.Shard(id); shard != nil && id != m.record.Shard {
		peer := m.record.Peer(shard)
		peer.Down = true
		m.setPeer(peer)
	}
}

// isMember reports whether a status comes from the group that is one of the other shards.
func (m *Machine) isMember(s *Status) bool {
	r := m.record
	switch {
	case r.Map == nil || s.Shard == 0 || s.Cluster != r.Map.Cluster || s.Shard == r.Shard:
		return false
	case r.awaitsMap(): // this map may be too old to know the sender
		return true
	}
	shard := r.Map.Shard(s.Shard)
	return shard != nil && r.groupOf(shard) == s.Group
}

// note keeps a member's status, unless it is outdated.
func (m *Machine) note(s *Status) {
	r := m.record
	last := m.heard[s.Shard]
	if last != nil && s.Precedes(last) {
		return
	}
	if i := r.peerIndex(s.Shard); i >= 0 && r.Peers[i].Group == s.Group && s.Term < r.Peers[i].Term {
		return
	}
	m.heard[s.Shard] = s
	m.setPeer(Peer{Shard: s.Shard, Membership: s.Membership})
}

// setPeer stores another shard's state in the record, so that the followers and the next leader have it too.
func (m *Machine) setPeer(p Peer) {
	r := m.record
	i := r.peerIndex(p.Shard)
	if i >= 0 && r.Peers[i].Down == p.Down && r.Peers[i].equal(&p.Membership) {
		return
	}
	m.change(func(r *Record) {
		r.Peers = slices.DeleteFunc(slices.Clone(r.Peers), func(old Peer) bool { return old.Shard == p.Shard })
		r.Peers = append(r.Peers, p)
	})
}

// StatusOf returns the newest status of a shard, or nil if that is down or has not been heard in this leadership. It
// also takes this shard's own ID.
func (m *Machine) StatusOf(id ID) *Status {
	if id == m.record.Shard {
		return &Status{Self: m.at.Self, Progress: m.record.progress()}
	}
	if s := m.heard[id]; s != nil && m.isMember(s) { // the map may name another group by now
		return s
	}
	return nil
}

// adoptMap adopts the map in a status if it is a newer one from this group's coordinator, or invites this group into a
// cluster.
func (m *Machine) adoptMap(s *Status) {
	r, offered := m.record, s.Map
	if offered == nil || r.Shard == Coordinator {
		return
	}
	coordinatorGroup := offered.Shards[0].Group
	isKnownCluster := r.Map != nil && offered.Cluster == r.Map.Cluster
	isNewer := isKnownCluster && offered.Version > r.Map.Version && coordinatorGroup == r.CoordinatorGroup
	invites := !isKnownCluster && r.Shard == 0 && s.Shard == Coordinator && offered.shardOf(m.at.Self.Group) != nil
	if isNewer || invites {
		m.setMap(offered)
	}
}

func (m *Machine) setMap(next *Map) {
	m.change(func(r *Record) {
		isGone := func(p Peer) bool { return next.Shard(p.Shard) == nil || next.Cluster != r.Map.Cluster }
		r.Peers = slices.DeleteFunc(slices.Clone(r.Peers), isGone)
		r.Map, r.CoordinatorGroup = next, next.Shards[0].Group
		r.Restored = SlotSet{} // from now on, the map decides which keys stay
	})
}

// syncWithMap updates this group's shard ID and recovery state to match the map.
func (m *Machine) syncWithMap() {
	r := m.record
	if r.Map == nil || r.awaitsMap() {
		return
	}
	place := r.Map.shardOf(m.at.Self.Group)
	isMissing := r.Shard != 0 && r.Map.Shard(r.Shard) == nil
	switch {
	case isMissing && !r.Served().Empty(): // this group's keys may be the only copy
		m.cfg.Logf(logs.Warning, "The cluster has gone on without this group as shard %d. It keeps its keys, but "+
			"serves none. Save them with sigrun quorum export. A recovery would delete them.", r.Shard)
		m.change(func(r *Record) { r.Shard, r.Step, r.Recovered = 0, Step{}, true })
	case isMissing:
		m.noticef("This group is no longer shard %d of the cluster.", r.Shard)
		m.change(func(r *Record) { r.Shard, r.Slots, r.Step, r.Recovered = 0, SlotSet{}, Step{}, false })
	case place == nil && r.Shard != 0 && !r.Recovered:
		m.cfg.Logf(logs.Warning, "Another group has replaced this one as shard %d. It serves no slots.", r.Shard)
		m.change(func(r *Record) { r.Recovered = true })
	case place == nil:
	case r.Shard == 0:
		m.noticef("This group becomes shard %d of the cluster %.8s.", place.ID, r.Map.Cluster)
		m.change(func(r *Record) { r.Shard = place.ID })
	case r.Recovered && !place.Recovering:
		m.takeSlotsBack(place)
	}
}

// shard returns a shard to which this one talks, or nil.
func (m *Machine) shard(id ID) *Shard {
	others := m.others()
	if i := slices.IndexFunc(others, func(s *Shard) bool { return s.ID == id }); i >= 0 {
		return others[i]
	}
	return nil
}

// Contacts returns the shards with which the driver has to exchange statuses.
func (m *Machine) Contacts() (all []Contact) {
	for _, s := range m.others() {
		all = append(all, m.record.Contact(s))
	}
	return all
}

func (m *Machine) noticef(format string, args ...any) { m.cfg.Logf(logs.Notice, format, args...) }

// describe names a move in the log.
func (move *Move) describe() string {
	return fmt.Sprintf("%d (%d slots from shard %d to shard %d)",
		move.Number, move.Slots.Len(), move.Source, move.Target)
}
