package shards

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/quorum"
)

// QUORUM RECOVER makes a new group from one member's log. That log may lack a release, or end with entries that were
// never committed. So the new group's record is Recovered, and its own word about slots no longer counts.
//
// The coordinator names the new group in the map, and from then on the shards ignore the old one. It settles an open
// move of that shard by what the other party says. Then the map is right about the shard, which takes its slots from
// there.
//
// If the coordinator itself was recovered, its map may be outdated too. It first needs each shard's promise to accept
// no further map of the old group, as in the first phase of Paxos. Then it goes on from the newest map that any has.

// AfterRecovery returns the record of a group that is recovered from one with r.
func (r *Record) AfterRecovery() *Record {
	next := *r
	next.Recovered = r.Recovered || r.Shard != 0
	if r.Shard == Coordinator {
		next.CoordinatorGroup = ""
	}
	if r.IsRemoved() { // this log may be a deposed leader's, which has missed the release of these slots
		next.Slots = SlotSet{}
	}
	return &next
}

// AfterRestore returns the record of a new group that has loaded a file with r.
func (r *Record) AfterRestore() *Record {
	next := &Record{Restored: r.Slots}
	if r.Map == nil && r.Slots.Empty() { // the file is of a group that had itself only been restored
		next.Restored = r.Restored
	}
	return next
}

// awaitsMap reports whether this is a recovered coordinator that has yet to find the newest map.
func (r *Record) awaitsMap() bool { return r.Shard == Coordinator && r.CoordinatorGroup == "" }

// claimLife is how long a claim counts. The shards repeat it every second.
const claimLife = 10 * time.Second

// noteClaim remembers that a cluster takes this empty group for one of its shards. A group that is to replace the
// coordinator learns the map in this way.
func (m *Machine) noteClaim(s *Status) {
	r := m.record
	expected := s.To
	isOutside := r.Shard == 0 && r.Served().Empty()
	if !isOutside || expected == nil || !m.at.Self.hasAny(expected.Addrs) {
		return
	}
	if isInvited := expected.Group == m.at.Self.Group && !r.Recovered; isInvited {
		return
	}
	// A group that has missed its own removal has an old map, which may lack shards.
	isOutdated := m.claim != nil && m.claim.Cluster == s.Cluster && m.claim.MapVersion > s.MapVersion
	if !isOutdated {
		m.claim = s
	}
	m.claimedAt = m.at.Now
	m.followClaim()
}

// followClaim makes a replacement the coordinator, if that is the shard which the cluster has lost.
func (m *Machine) followClaim() {
	theirs := cmp.Or(m.claim.Map, m.record.Map)
	if m.record.Recovered && m.claim.To.Shard == Coordinator && theirs != nil {
		m.change(func(r *Record) { r.Shard, r.Map, r.CoordinatorGroup = Coordinator, theirs, "" })
	}
}

// Claimed says that this group stands where a cluster has lost a shard, and what to do. Otherwise it is "".
func (m *Machine) Claimed() string {
	if m.claim == nil || m.record.Shard != 0 || m.at.Now > m.claimedAt+claimLife {
		return ""
	}
	return fmt.Sprintf("this group is new, but the cluster %.8s has its shard %d at these addresses. If that shard's "+
		"disks are lost, check that all other shards are up, and run QUORUM RECOVER ACCEPT-DATA-LOSS here to "+
		"replace it", m.claim.Cluster, m.claim.To.Shard)
}

// ErrNotClaimed is the error of Replace.
var ErrNotClaimed = errors.New("no cluster expects a shard at this group's addresses")

// Replace lets this new group take the place of the lost shard that had its addresses. It keeps any keys of that
// shard's slots that it has loaded from a backup.
func (m *Machine) Replace() error {
	if m.Claimed() == "" {
		return ErrNotClaimed
	}
	if place := m.claim.Map.Shard(m.claim.To.Shard); place != nil {
		if err := m.checkRestored(place); err != nil {
			return err
		}
	}
	m.change(func(r *Record) { r.Recovered, r.Slots = true, *r.Kept() })
	m.followClaim()
	return nil
}

// checkRestored fails if the group has loaded a backup that does not cover the shard's slots. That happens when slots
// have moved since the backup, whose other files then have the missing keys.
func (m *Machine) checkRestored(place *Shard) error {
	restored := &m.record.Restored
	advice := fmt.Sprintf("Stop the group, empty its directories, and run sigrun restore with --slots '%s'",
		place.Slots.Text())
	switch missing := place.Slots.Without(restored); {
	case !restored.Empty() && !missing.Empty():
		return fmt.Errorf("this group was restored from a file that lacks %d of the %d slots of shard %d. %s",
			missing.Len(), place.Slots.Len(), place.ID, advice)
	case restored.Empty() && m.at.Self.HasKeys && !m.cfg.HasKeys(&place.Slots):
		return fmt.Errorf("this group has keys, but none of them is in the slots of shard %d. %s", place.ID, advice)
	}
	return nil
}

// hasAny reports whether the group has a member at one of the addresses.
func (r *Membership) hasAny(addrs []quorum.Addr) bool {
	return slices.ContainsFunc(r.Members, func(m Member) bool { return slices.Contains(addrs, m.Addr) })
}

// noteReplacement accepts a new group that has replied in place of a shard.
func (m *Machine) noteReplacement(asked ID, s *Status) {
	r := m.record
	shard := m.shard(asked)
	if shard == nil {
		return
	}
	isSame := r.groupOf(shard) == s.Group
	wasRecovered := s.Cluster == r.Map.Cluster && s.Shard == asked
	// A name may lead to the wrong group for a while, so a group without a past has to know itself by that name.
	replaces := s.Shard == 0 && s.Recovered && s.hasAny(r.Contact(shard).Addrs)
	switch {
	case r.awaitsMap() && s.Shard == 0 && (isSame || replaces): // it is removed, not invited yet, or lost too
		m.heard[asked] = s
	case isSame, !wasRecovered && !replaces:
	case asked == Coordinator:
		m.noticef("The cluster's coordinator has been recovered.")
		m.change(func(r *Record) { r.CoordinatorGroup = s.Group })
	case m.leadsCluster() && s.Recovered:
		m.noticef("Shard %d has been recovered.", asked)
		m.changeMap(func(next *Map) { next.Shard(asked).replaceBy(&s.Membership, next.Version) })
	}
}

func (s *Shard) replaceBy(group *Membership, version uint64) {
	s.Group, s.Members, s.Recovering, s.Since = group.Group, group.addrs(), true, version
}

// newestMap returns the newest map that any shard has shown to a recovered coordinator, or nil.
func (m *Machine) newestMap() (newest *Map) {
	for _, s := range m.heard {
		if s.Cluster == m.record.Map.Cluster && s.Map.version() > newest.version() { // equal versions are equal maps
			newest = s.Map
		}
	}
	return newest
}

// others returns the shards that this one has to hear.
func (m *Machine) others() []*Shard {
	r := m.record
	if !r.awaitsMap() {
		return r.Others()
	}
	newest := m.newestMap()
	all := (&Record{Shard: Coordinator, Map: newest}).Others()
	if r.Map.Version <= newest.version() {
		return all
	}
	for _, s := range slices.Concat(r.Map.Shards[1:], r.Removed) { // one of these may have a map that is newer still
		if !slices.ContainsFunc(all, func(listed *Shard) bool { return listed.ID == s.ID }) {
			all = append(all, &s)
		}
	}
	return all
}

// Unheard returns the shards for which a recovered coordinator is waiting.
func (m *Machine) Unheard() (ids []ID) {
	if !m.record.awaitsMap() {
		return nil
	}
	for _, other := range m.others() {
		if !m.hasAnswered(other) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

// hasAnswered reports whether a shard's group has given a recovered coordinator its promise, or is outside the cluster.
// A group that was removed and added again has two IDs and knows only one, so its name or its addresses count too.
func (m *Machine) hasAnswered(shard *Shard) bool {
	addrs := m.record.Contact(shard).Addrs
	for _, s := range m.heard {
		isThatShard := s.Shard == shard.ID || s.Group == shard.Group || s.Recovered && s.hasAny(addrs)
		hasPromised := s.CoordinatorGroup == m.at.Self.Group && s.Map != nil
		if isThatShard && (hasPromised || s.Shard == 0) {
			return true
		}
	}
	return false
}

// A group that was just joining may have a map that the recovered coordinator has not heard of. These gaps put the
// coordinator's next versions and IDs beyond those in that map.
const (
	versionGap = 1_000_000
	idGap      = 100
)

// recoverMap lets a recovered coordinator go on from the newest map, once all shards have promised to take only its
// own.
func (m *Machine) recoverMap() {
	r := m.record
	if !r.awaitsMap() || len(m.Unheard()) > 0 {
		return
	}
	// This log may end with versions that were never committed, while others of the same number were. But the version
	// that opened a completed move was committed, so this log's map has all that came before. It may be the only
	// witness of moves whose other party is lost too.
	newest := m.newestMap()
	if r.Map.Completed >= newest.version() {
		newest = r.Map
	}
	m.noticef("The recovered coordinator goes on from version %d of the map.", newest.Version)
	next := newest.next()
	next.Version += versionGap
	next.LastID += idGap
	next.Shard(Coordinator).replaceBy(&m.at.Self.Membership, next.Version)
	m.setMap(next)
	if move := &next.Move; move.Number != 0 && move.Number == r.Map.Completed { // no other shard has seen it close
		m.completeMove(move)
	}
}

// takeSlotsBack ends a recovery, once the keys that must not reappear are deleted.
func (m *Machine) takeSlotsBack(place *Shard) {
	if m.cfg.HasKeys(place.Slots.Without(m.record.Kept())) {
		return
	}
	m.noticef("The coordinator has admitted this group as shard %d, with %d slots.", place.ID, place.Slots.Len())
	m.change(func(r *Record) { r.Recovered, r.Slots, r.Step = false, place.Slots, Step{} })
}
