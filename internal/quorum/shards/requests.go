package shards

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
)

// An operator's request only changes the planned slots (Shard.Goal) in the map, and the moves then happen
// automatically. A request that fails changes nothing. Its error tells the operator what to do.

// The errors of requests that need no details.
var (
	ErrNoCluster = errors.New("this group is not part of a cluster. Run QUORUM SHARD ADD to create one")
	ErrRemoved   = errors.New(
		"this group has been removed from its cluster. Stop it, or add it again at another shard")
	errNotCoordinator = errors.New("this group is not the cluster's coordinator")
	errAwaitsMap      = errors.New("the coordinator has been recovered, and waits to hear from all shards")
	errIsCoordinator  = errors.New("that is the coordinator, which cannot be removed")
	errTooMany        = fmt.Errorf("a cluster has at most %d shards", MaxShards)
)

func (m *Machine) checkIsCoordinator() error {
	switch r := m.record; {
	case r.Map == nil:
		return ErrNoCluster
	case r.IsRemoved():
		return ErrRemoved
	case r.Shard != Coordinator:
		return errNotCoordinator
	case r.awaitsMap():
		return errAwaitsMap
	}
	return nil
}

// Add adds the groups that have just replied with these statuses, and rebalances the slots. A group that is already
// part of the cluster stays, even if it was being removed. If this group is in no cluster, it becomes the coordinator
// of a new one, and starts with all slots.
func (m *Machine) Add(groups []*Status) error {
	next, err := m.mapToExtend()
	if err != nil {
		return err
	}
	joiners := map[ID]*Status{}
	for _, group := range groups {
		known := next.shardOf(group.Group)
		if known != nil {
			m.Heard(group) // the group's addresses may have changed
			if known.State == Draining {
				known.State = Active
			}
			continue
		}
		if err := m.checkJoiner(next, group); err != nil {
			return fmt.Errorf("the group of %s cannot be added: %w", group.Leader, err)
		}
		next.add(&group.Membership, Joining)
		joiners[next.LastID] = group
	}
	return m.rebalance(next, joiners)
}

// mapToExtend returns a copy of the map for Add, or the first map of a new cluster.
func (m *Machine) mapToExtend() (*Map, error) {
	r, self := m.record, &m.at.Self
	switch {
	case self.NotReadyReason != "":
		return nil, errors.New(self.NotReadyReason)
	case r.Map != nil:
		return r.Map.next(), m.checkIsCoordinator()
	case m.Claimed() != "":
		return nil, errors.New(m.Claimed())
	}
	first := &Map{Cluster: m.cfg.NewName(), Version: 1}
	first.add(&self.Membership, Active).Slots = *hashslot.All()
	return first, nil
}

func (m *Map) add(group *Membership, state State) *Shard {
	m.LastID++
	m.Shards = append(m.Shards, Shard{
		ID: m.LastID, Group: group.Group, Members: group.addrs(), State: state, Since: m.Version,
	})
	return &m.Shards[len(m.Shards)-1]
}

// checkJoiner returns why a group cannot become a new shard, or nil.
func (m *Machine) checkJoiner(to *Map, group *Status) error {
	const startEmpty = "Start its members with empty directories and quorum-sharded yes"
	wasRemoved := group.Cluster == to.Cluster && to.Shard(group.Shard) == nil // the group may not know yet
	hadCoordinatorHere := group.Map != nil && m.at.Self.hasAny(group.Map.Shards[0].Members)
	isAtAShard := func(member Member) bool { return m.record.Find(member.Addr.Client()) != nil }
	switch {
	case group.NotReadyReason != "":
		return errors.New(group.NotReadyReason)
	case group.CrossSlot || m.at.Self.CrossSlot:
		return errors.New("commands across slots cannot work with several shards. Set cluster-cross-slot no in " +
			"both groups, and check that your applications still work")
	case group.Shard != 0 && group.Cluster != to.Cluster && hadCoordinatorHere:
		return errors.New("its cluster has lost its coordinator, which was at this group's addresses. " +
			"To replace that coordinator, " +
			"start this group with empty directories, and run QUORUM RECOVER ACCEPT-DATA-LOSS on it")
	case group.Shard != 0 && !wasRemoved:
		return fmt.Errorf("it is shard %d of the cluster %.8s. Remove it there first", group.Shard, group.Cluster)
	case slices.ContainsFunc(group.Members, isAtAShard):
		return errors.New("a shard has a member at one of its addresses. If that shard is lost, run QUORUM RECOVER " +
			"ACCEPT-DATA-LOSS on the new one")
	case group.Cluster == "" && (group.HasKeys || group.Recovered):
		return errors.New("it has data. " + startEmpty)
	case group.Standalone:
		return errors.New("it was created as a single group, and serves all slots. " + startEmpty)
	case group.Databases != m.at.Self.Databases:
		return fmt.Errorf("it has %d databases, and this group has %d. Give all groups the same cluster-databases",
			group.Databases, m.at.Self.Databases)
	case len(to.Shards) >= MaxShards:
		return errTooMany
	}
	return nil
}

// rebalance plans a balanced slot assignment in next and installs that map, if the data will fit. joiners holds the
// statuses of the groups that are new in it.
func (m *Machine) rebalance(next *Map, joiners map[ID]*Status) error {
	statusOf := func(id ID) *Status {
		if id == Coordinator { // before the first map, StatusOf does not know that this group is the coordinator
			return &Status{Self: m.at.Self}
		}
		return cmp.Or(joiners[id], m.StatusOf(id))
	}
	next.spread()
	l := m.layoutOf(next, statusOf)
	if err := cmp.Or(next.checkParties(statusOf), checkJoinersRoom(l, joiners)); err != nil {
		return err
	}
	if err := next.balance(l); err != nil {
		return err
	}
	m.applyPlan(next)
	return nil
}

// applyPlan installs a map with a new slot assignment, and resets the backoff for failed moves.
func (m *Machine) applyPlan(next *Map) {
	if m.record.Map == nil {
		m.change(func(r *Record) { *r = Record{Shard: Coordinator, Slots: *hashslot.All()} })
	}
	next.Failures, next.LastError, m.retryAt = 0, "", 0
	m.setMap(next)
}

// Remove drains the shard that has a member with this host:port for clients, and then forgets that shard.
func (m *Machine) Remove(client string) error {
	if err := m.checkIsCoordinator(); err != nil {
		return err
	}
	leaving := m.record.Find(client)
	switch {
	case leaving == nil:
		return fmt.Errorf("no shard has a member at %s. See QUORUM SHARD LIST", client)
	case leaving.ID == Coordinator:
		return errIsCoordinator
	}
	next := m.record.Map.next()
	next.Shard(leaving.ID).State = Draining
	return m.rebalance(next, nil)
}

// Assignment assigns a set of slots to a shard.
type Assignment struct {
	Slots SlotSet
	To    ID
}

// Assign moves particular slots, which stay on their new shards until the next Add or Remove. Even a target that evicts
// keys needs free capacity for them, unless all shards are full caches.
func (m *Machine) Assign(wanted []Assignment) error {
	if err := m.checkIsCoordinator(); err != nil {
		return err
	}
	next := m.record.Map.next()
	for _, a := range wanted {
		target := next.Shard(a.To)
		if target == nil || target.State == Draining {
			return fmt.Errorf("shard %d is leaving the cluster", a.To)
		}
		for i := range next.Shards {
			s := &next.Shards[i]
			s.Goal = *s.Goal.Without(&a.Slots)
		}
		target.Goal = *target.Goal.Union(&a.Slots)
	}
	l := m.layoutOf(next, m.StatusOf)
	needsRoom := func(b bin) bool {
		return slices.ContainsFunc(wanted, func(a Assignment) bool { return a.To == b.id }) && !l.isFullCache()
	}
	if err := cmp.Or(next.checkParties(m.StatusOf), next.checkRoom(l, needsRoom)); err != nil {
		return err
	}
	next.ByHand, next.AvoidsEviction = true, !l.isFullCache()
	m.applyPlan(next)
	return nil
}

// Pause keeps new moves from starting for at least d. A move in progress continues. 0 ends all pauses.
func (m *Machine) Pause(d time.Duration) error {
	if err := m.checkIsCoordinator(); err != nil {
		return err
	}
	m.changeMap(func(next *Map) {
		next.PausedUntil = max(next.PausedUntil, m.at.Wall.AddMillis(d.Milliseconds()))
		if d == 0 {
			next.PausedUntil = 0
		}
	})
	return nil
}
