package shards

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/quorum"
)

// QUORUM RECOVER makes a new group from one member's log. That log may lack a Released step, or end with entries that
// were never committed. So the new group's record is marked Recovered, and its own list of slots is no longer trusted.
//
// The coordinator puts the new group into the map, and from then on the shards ignore the old one. If the shard was
// part of an open move, the coordinator resolves the move from the other party's state. The map is then correct, and
// the shard takes its slots from it.
//
// If the coordinator itself was recovered, its map may be outdated too. It first needs each shard's promise to accept
// no further map of the old group, as in the first phase of Paxos. Then it goes on from the newest map that any has.

// AfterRecovery returns the record for the new group that QUORUM RECOVER creates from a group whose record is r.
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

// AfterRestore returns the record for a new group that has loaded a backup file containing the record r.
func (r *Record) AfterRestore() *Record {
	next := &Record{Restored: r.Slots}
	if r.Map == nil && r.Slots.Empty() { // the file came from a restored group that had not joined a cluster yet
		next.Restored = r.Restored
	}
	return next
}

// awaitsMap reports whether this is a recovered coordinator that has yet to find the newest map.
func (r *Record) awaitsMap() bool { return r.Shard == Coordinator && r.CoordinatorGroup == "" }

// claimLife is how long this group remembers that a cluster expects a lost shard at its addresses. The shards repeat
// that claim every second.
const claimLife = 10 * time.Second

// noteClaim records that a cluster expects one of its shards at this empty group's addresses. This is also how a
// replacement for the coordinator learns the map.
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

// followClaim makes this group the coordinator if it is replacing a lost shard, and that shard was the coordinator.
func (m *Machine) followClaim() {
	theirs := cmp.Or(m.claim.Map, m.record.Map)
	if m.record.Recovered && m.claim.To.Shard == Coordinator && theirs != nil {
		m.change(func(r *Record) { r.Shard, r.Map, r.CoordinatorGroup = Coordinator, theirs, "" })
	}
}

// Claimed returns advice for the operator if this new group has the addresses of a shard that a cluster has lost.
// Otherwise it returns "".
func (m *Machine) Claimed() string {
	if m.claim == nil || m.record.Shard != 0 || m.at.Now > m.claimedAt+claimLife {
		return ""
	}
	return fmt.Sprintf("this group is new, but the cluster %.8s has its shard %d at these addresses. If that shard's "+
		"disks are lost, check that all other shards are up, and run QUORUM RECOVER ACCEPT-DATA-LOSS here to "+
		"replace it", m.claim.Cluster, m.claim.To.Shard)
}

// ErrNotClaimed is returned by Replace when there is no lost shard to replace.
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
	// A stale DNS name may reach the wrong group, so a new group must itself list one of the shard's addresses.
	replaces := s.Shard == 0 && s.Recovered && s.hasAny(r.Contact(shard).Addrs)
	switch {
	case r.awaitsMap() && s.Shard == 0 && (isSame || replaces): // the shard is removed, not yet invited, or lost too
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

// others returns the shards with which this one has to exchange statuses.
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

// hasAnswered reports whether a shard's group has promised to accept maps only from this recovered coordinator, or is
// outside the cluster. A group that was removed and added again has two IDs and knows only one, so it is also matched
// by name or address.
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

// recoverMap lets a recovered coordinator continue from the newest map, once all shards have promised to accept maps
// only from it.
func (m *Machine) recoverMap() {
	r := m.record
	if !r.awaitsMap() || len(m.Unheard()) > 0 {
		return
	}
	// Prefer the other shards' map: this log may end with map versions that never committed, while different maps with
	// the same numbers did. But the version that started a completed move was committed, so our map includes everything
	// up to it. Our map may also be the only record of moves whose other party is lost too.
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
	if move := &next.Move; move.Number != 0 && move.Number == r.Map.Completed { // only our log shows that it completed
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
