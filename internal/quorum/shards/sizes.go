package shards

import (
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
)

// Counting the bytes of each slot as they change would slow down every write. So the shards measure their slots only
// when the coordinator asks: before it plans, and after a move has failed. The results stay in the memory of its
// leader.

// Limit is how much data a shard can hold.
type Limit struct {
	Capacity int64 // in bytes; 0 means no limit, and the minimum limit is NoRoom
	Evicts   bool  // the shard is a cache, which evicts keys to take more
}

// NoRoom is the capacity of a server that reaches maxmemory without any data.
const NoRoom = 1

// Takes reports whether a shard that holds used bytes has room for more without evicting.
func (l Limit) Takes(used, more int64) bool {
	return l.Capacity == 0 || more == 0 || used+more <= l.Capacity
}

// Sizes is the result of measuring a shard.
type Sizes struct {
	Slots    [hashslot.Slots]int64 // the bytes of each slot in all databases, even if the shard does not serve it
	Overhead int64                 // the part of Self.Bytes that belongs to no slot
}

// Sum returns the bytes of all slots, and the number of the largest.
func (s *Sizes) Sum() (bytes int64, largest int) {
	for slot, size := range &s.Slots {
		bytes += size
		if size > s.Slots[largest] {
			largest = slot
		}
	}
	return bytes, largest
}

// measurement holds the slot sizes and shard capacities from the last call of Machine.Measured.
type measurement struct {
	slots   []int64          // the bytes of each slot, wherever it is by now
	limits  map[string]Limit // each measured group's limit, minus its overhead
	isFresh bool             // no move has failed since the measurement
}

// WantsSizes reports whether the driver should measure the shards, and then call Measured and Replan. The moves do not
// wait for that.
func (m *Machine) WantsSizes() bool {
	return m.leadsCluster() && !m.measured.isFresh && m.record.Map.Pending() > 0
}

// Measured reports the statuses with which shards, including this one, have answered a request for their Sizes. It
// should precede Add, Remove and Assign. The slots of a shard without Sizes count as equally large.
func (m *Machine) Measured(statuses []*Status) {
	m.measured = measurement{slots: make([]int64, hashslot.Slots), limits: map[string]Limit{}, isFresh: true}
	for _, s := range statuses {
		if s.Sizes == nil {
			continue
		}
		for slot, bytes := range &s.Sizes.Slots { // source and target both hold the keys of a moving slot
			m.measured.slots[slot] = max(m.measured.slots[slot], bytes)
		}
		limit := s.limit()
		if limit.Capacity != 0 {
			limit.Capacity = max(limit.Capacity-s.Sizes.Overhead, NoRoom)
		}
		m.measured.limits[s.Group] = limit
	}
}

// MeasureAgain reports that the last measurement was cut short. WantsSizes then asks for one without a time limit.
func (m *Machine) MeasureAgain() { m.measured.isFresh = false }

// layoutOf describes a map for the planner. It leaves out the shards for which statusOf returns nil, and their slots. A
// slot whose goal is such a shard is left out too.
func (m *Machine) layoutOf(plan *Map, statusOf func(ID) *Status) layout {
	const absent = -1
	var l layout
	all := make([]sizedSlot, hashslot.Slots)
	for slot := range all {
		all[slot] = sizedSlot{number: slot, owner: absent, goal: absent}
	}
	for i := range plan.Shards {
		s := &plan.Shards[i]
		status := statusOf(s.ID)
		if status == nil {
			continue
		}
		limit, bytesOf := m.sizesOf(s, status)
		for slot := range s.Slots.All() {
			all[slot].owner, all[slot].bytes = len(l.bins), bytesOf(slot)
		}
		for slot := range s.Goal.All() {
			all[slot].goal = len(l.bins)
		}
		l.bins = append(l.bins, bin{id: s.ID, Limit: limit, draining: s.State == Draining})
	}
	l.slots = slices.DeleteFunc(all, func(s sizedSlot) bool { return s.owner == absent || s.goal == absent })
	return l
}

// sizesOf returns what has been measured of a shard, or else an estimate from its status.
func (m *Machine) sizesOf(s *Shard, status *Status) (limit Limit, bytesOf func(slot int) int64) {
	if limit, ok := m.measured.limits[s.Group]; ok {
		return limit, func(slot int) int64 { return m.measured.slots[slot] }
	}
	average := status.Bytes / int64(max(s.Slots.Len(), 1))
	return status.limit(), func(int) int64 { return average }
}

// Shortage is the error for slots that do not fit into their target. Its sizes are in bytes.
type Shortage struct {
	Target       *Shard
	Needed, Room int64
	Largest      int // the slot number of the largest slot to be moved
	LargestBytes int64
}

// Error names the slot, and says what to do.
func (s *Shortage) Error() string {
	return fmt.Sprintf("shard %d (%s) has room for %s, but is to get %s, of which slot %d has %s. "+
		"Raise maxmemory, delete keys, or add a shard", s.Target.ID, s.Target.Members[0].Client(),
		FormatBytes(max(s.Room, 0)), FormatBytes(s.Needed), s.Largest, FormatBytes(s.LargestBytes))
}

// FormatBytes returns a size with its unit, for messages.
func FormatBytes(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprintf("%d bytes", bytes)
	}
	return fmt.Sprintf("%.1f MB", float64(bytes)/(1<<20))
}
