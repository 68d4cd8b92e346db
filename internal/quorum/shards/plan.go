package shards

import (
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
)

// spread sets each Shard.Goal so that the non-draining shards get equal numbers of slots, moving as few slots as
// possible.
func (m *Map) spread() {
	var staying []*Shard
	var spare SlotSet
	for i := range m.Shards {
		s := &m.Shards[i]
		s.Goal = *m.slotsAfterMove(s)
		if s.State == Draining {
			spare, s.Goal = *spare.Union(&s.Goal), SlotSet{}
		} else {
			staying = append(staying, s)
		}
	}
	quota := func(i int) int { return (hashslot.Slots + len(staying) - 1 - i) / len(staying) }
	for i, s := range staying {
		kept := lowest(&s.Goal, quota(i))
		spare, s.Goal = *spare.Union(s.Goal.Without(kept)), *kept
	}
	for i, s := range staying {
		gained := lowest(&spare, quota(i)-s.Goal.Len())
		spare, s.Goal = *spare.Without(gained), *s.Goal.Union(gained)
	}
}

// slotsAfterMove returns the slots that a shard has if the open move succeeds.
func (m *Map) slotsAfterMove(s *Shard) *SlotSet {
	if m.Move.Target == s.ID {
		return s.Slots.Union(&m.Move.Slots)
	}
	return s.Slots.Without(&m.Move.Slots)
}

// lowest returns the first count slots of a set, or all if it has fewer.
func lowest(of *SlotSet, count int) *SlotSet {
	some := new(SlotSet)
	for slot := range of.All() {
		if count <= 0 {
			break
		}
		some.Add(slot)
		count--
	}
	return some
}

// checkParties returns an error if a shard that is to give or get slots has no status.
func (m *Map) checkParties(statusOf func(ID) *Status) error {
	for i := range m.Shards {
		if s := &m.Shards[i]; s.Goal != s.Slots && statusOf(s.ID) == nil {
			return fmt.Errorf("shard %d (%s) does not answer. Repair it first", s.ID, s.Members[0])
		}
	}
	return nil
}

// balance adjusts each Shard.Goal of a new map for the slot sizes in l. It fails if the data would not fit.
func (m *Map) balance(l layout) error {
	balanced := l.balanced()
	goals := make([]*SlotSet, len(l.bins))
	for i, b := range l.bins {
		goals[i] = &m.Shard(b.id).Goal
	}
	for i, s := range balanced.slots {
		goals[l.slots[i].goal].Remove(s.number)
		goals[s.goal].Add(s.number)
	}
	m.ByHand, m.AvoidsEviction = false, balanced.fits()
	return m.checkRoom(balanced, func(b bin) bool { return !b.Evicts })
}

// checkRoom returns a *Shortage if a shard selected by needsRoom is too small for its planned slots.
func (m *Map) checkRoom(l layout, needsRoom func(bin) bool) error {
	for i, lacking := range l.shortages() {
		if lacking == 0 || !needsRoom(l.bins[i]) {
			continue
		}
		err := &Shortage{Target: m.Shard(l.bins[i].id)}
		for _, s := range l.slots {
			if s.goal != i || s.owner == i {
				continue
			}
			err.Needed += s.bytes
			if s.bytes > err.LargestBytes {
				err.Largest, err.LargestBytes = s.number, s.bytes
			}
		}
		err.Room = err.Needed - lacking
		return err
	}
	return nil
}

// checkJoinersRoom returns an error if a new group is too small to be of use. If some shard has no limit, shares cannot
// be proportional to capacity, so the group must hold an equal share of the data, not counting the largest slot.
func checkJoinersRoom(l layout, joiners map[ID]*Status) error {
	var share int64
	if slices.ContainsFunc(l.bins, func(b bin) bool { return b.Capacity == 0 }) {
		total, largest := l.totalAndLargest()
		share = (total - largest) / int64(len(l.bins))
	}
	for _, b := range l.bins {
		isTooSmall := b.Capacity == NoRoom || !b.Evicts && !b.Takes(0, share)
		if group := joiners[b.id]; group != nil && isTooSmall {
			return fmt.Errorf("the group of %s has room for %s, which is less than its share of the data. "+
				"Raise maxmemory", group.Leader, FormatBytes(b.Capacity-NoRoom))
		}
	}
	return nil
}

// A cache counts as full if less than 1/fullDivisor of its capacity is free.
const fullDivisor = 16

// isFullCache reports whether all non-draining shards are full caches, so that keys are evicted wherever the slots go.
func (l layout) isFullCache() bool {
	for i, load := range l.loads() {
		b := l.bins[i]
		isFull := b.Evicts && !b.Takes(load, b.Capacity/fullDivisor)
		if !isFull && !b.draining {
			return false
		}
	}
	return true
}

// Replan makes a new slot assignment if the data have outgrown the current one. If no assignment fits, the moves keep
// failing until an operator frees or adds capacity.
func (m *Machine) Replan() {
	if !m.leadsCluster() {
		return
	}
	present := m.record.Map
	l, next := m.layoutOf(present, m.StatusOf), present.next()
	isDraining := slices.ContainsFunc(l.bins, func(b bin) bool { return b.draining })
	switch refused, evicted := l.excess(); {
	case refused == 0 && (evicted == 0 || !present.AvoidsEviction):
		return
	case l.isFullCache():
		next.AvoidsEviction = false
	case present.ByHand && !isDraining:
		return
	case next.balance(l) != nil:
		return
	}
	if len(l.bins) < len(present.Shards) && !next.AvoidsEviction { // a shard that does not answer may have room
		return
	}
	m.noticef("The data have outgrown the plan for the moves, so there is a new one.")
	m.applyPlan(next)
}

// nextMove picks the next slots to move to their planned shard. The caller sets Move.Number. It returns false if no
// move is possible now.
//
// Moves that fit go first, and may free capacity for the others. After that a move is tried even if it seems not to
// fit. Its source knows the current sizes, and names the offending slot if it has to cancel.
func (m *Machine) nextMove() (Move, bool) {
	present := m.record.Map
	if !m.canMove() {
		return Move{}, false
	}
	l := m.layoutOf(present, m.statusIfAble)
	loads, possible := l.loads(), l.transfers()
	var fitting [][]sizedSlot
	for _, transfer := range possible {
		if prefix, _ := l.fitting(transfer, loads); len(prefix) > 0 {
			fitting = append(fitting, prefix)
		}
	}
	if len(fitting) > 0 {
		possible = fitting
	}
	transfer := possible[present.Failures%len(possible)] // rotate, so that a failing move cannot block the others
	source, target := transfer[0].owner, transfer[0].goal
	move := Move{Source: l.bins[source].id, Target: l.bins[target].id}
	for _, s := range transfer[:m.slotsPerMove(transfer, present.Shard(move.Source), loads[source])] {
		move.Slots.Add(s.number)
	}
	return move, true
}

// statusIfAble returns a shard's newest status if the shard can take part in a move now, and nil otherwise.
func (m *Machine) statusIfAble(id ID) *Status {
	s, status := m.record.Map.Shard(id), m.StatusOf(id)
	if status == nil || status.Recovered || s.Recovering || s.State == Joining {
		return nil
	}
	return status
}

// canMove reports whether a slot is due to move between two shards that are both available. It is cheaper than building
// a layout.
func (m *Machine) canMove() bool {
	present := m.record.Map
	var offered, wanted SlotSet
	for i := range present.Shards {
		if s := &present.Shards[i]; s.Slots != s.Goal && m.statusIfAble(s.ID) != nil {
			offered, wanted = *offered.Union(&s.Slots), *wanted.Union(s.Goal.Without(&s.Slots))
		}
	}
	return offered.Overlaps(&wanted)
}

// slotsPerMove returns how many slots of a transfer go into one move. Each consecutive failure halves the result. The
// source's growth since it was measured is assumed to be spread evenly over its slots.
func (m *Machine) slotsPerMove(transfer []sizedSlot, source *Shard, measured int64) int {
	growth := max(m.StatusOf(source.ID).Bytes-measured, 0) / int64(source.Slots.Len())
	count, left := 0, m.cfg.MoveSize()
	for _, s := range transfer {
		left -= s.bytes + growth
		if left < 0 {
			break
		}
		count++
	}
	return max(count>>m.record.Map.Failures, 1)
}
