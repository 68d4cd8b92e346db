package shards

import (
	"fmt"
	"math/bits"

	"sigrun/internal/base/hashslot"
)

// spread gives the shards that stay even goals, which move as few slots as possible.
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

// nextMove returns a move without a number that brings slots to their goal, or false if none is possible now.
func (m *Machine) nextMove() (Move, bool) {
	present := m.record.Map
	if present.Pending() == 0 {
		return Move{}, false
	}
	var able []*Shard
	for i := range present.Shards {
		s := &present.Shards[i]
		if status := m.StatusOf(s.ID); status != nil && !status.Recovered && !s.Recovering && s.State != Joining {
			able = append(able, s)
		}
	}
	var possible [][2]*Shard
	for _, source := range able {
		for _, target := range able {
			if source != target && source.Slots.Overlaps(&target.Goal) {
				possible = append(possible, [2]*Shard{source, target})
			}
		}
	}
	if len(possible) == 0 {
		return Move{}, false
	}
	pair := possible[present.Failures%len(possible)] // one that keeps failing must not stop the others
	source, target := pair[0], pair[1]
	slots := lowest(source.Slots.Intersect(&target.Goal), m.slotsPerMove(source))
	return Move{Source: source.ID, Target: target.ID, Slots: *slots}, true
}

// slotsPerMove assumes that the slots of a source are of equal size. Each failure in a row halves the result.
func (m *Machine) slotsPerMove(source *Shard) int {
	bytesPerSlot := max(m.StatusOf(source.ID).Bytes/int64(source.Slots.Len()), 1)
	slots := int(min(m.cfg.MoveSize()/bytesPerSlot, int64(source.Slots.Len())))
	return max(slots>>min(m.record.Map.Failures, bits.UintSize-1), 1)
}

// checkRoom returns an error if the goals of a new map would give a shard more data than fit. joiners are the
// statuses of the groups that are new in that map.
func (m *Machine) checkRoom(next *Map, joiners map[ID]*Status) error {
	statusOf := func(id ID) *Status {
		if s := joiners[id]; s != nil {
			return s
		}
		return m.StatusOf(id)
	}
	for i := range next.Shards {
		target := &next.Shards[i]
		if target.Goal.Without(&target.Slots).Empty() {
			continue
		}
		var needed int64
		for j := range next.Shards {
			source := &next.Shards[j]
			share := source.Slots.Intersect(&target.Goal).Len()
			if share == 0 && source != target {
				continue
			}
			status := statusOf(source.ID)
			if status == nil {
				return fmt.Errorf("shard %d (%s) does not answer. Repair it first", source.ID, source.Members[0])
			}
			needed += status.Bytes / int64(max(source.Slots.Len(), 1)) * int64(share)
		}
		if room := statusOf(target.ID).Capacity; room != 0 && needed > room {
			const megabyte = 1 << 20
			return fmt.Errorf("the group of %s would get about %d MB of data, but its maxmemory leaves room for "+
				"%d MB. Raise maxmemory, or use more shards", target.Members[0], needed/megabyte, room/megabyte)
		}
	}
	return nil
}
