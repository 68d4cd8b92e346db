package hashslot

import (
	"encoding/binary"
	"iter"
	"math/bits"
)

// SlotRange is the slots from First to Last, both included.
type SlotRange struct{ First, Last int }

// SlotSet is a set of hash slots, in the layout of the cluster bus: slot s is bit s%8 of
// byte s/8. The zero value is empty. Slots range from 0 to Slots-1.
type SlotSet [Slots / 8]byte

// Has reports whether slot is in the set.
func (s *SlotSet) Has(slot int) bool { return s[slot>>3]&(1<<(slot&7)) != 0 }

// Add puts slot into the set.
func (s *SlotSet) Add(slot int) { s[slot>>3] |= 1 << (slot & 7) }

// Remove takes slot out of the set.
func (s *SlotSet) Remove(slot int) { s[slot>>3] &^= 1 << (slot & 7) }

// AddRange adds the slots from first to last, both included.
func (s *SlotSet) AddRange(first, last int) {
	for slot := first; slot <= last; slot++ {
		s.Add(slot)
	}
}

// word returns the 64 slots that begin at byte i.
func (s *SlotSet) word(i int) uint64 { return binary.LittleEndian.Uint64(s[i:]) }

// Len counts the slots.
func (s *SlotSet) Len() (n int) {
	for i := 0; i < len(s); i += 8 {
		n += bits.OnesCount64(s.word(i))
	}
	return n
}

// Without returns the slots of s that are not in other.
func (s *SlotSet) Without(other *SlotSet) *SlotSet {
	var rest SlotSet
	for i := 0; i < len(s); i += 8 {
		binary.LittleEndian.PutUint64(rest[i:], s.word(i)&^other.word(i))
	}
	return &rest
}

// Union returns the slots that are in s or in other.
func (s *SlotSet) Union(other *SlotSet) *SlotSet {
	var both SlotSet
	for i := 0; i < len(s); i += 8 {
		binary.LittleEndian.PutUint64(both[i:], s.word(i)|other.word(i))
	}
	return &both
}

// Intersect returns the slots that are in both s and other.
func (s *SlotSet) Intersect(other *SlotSet) *SlotSet { return s.Without(s.Without(other)) }

// Overlaps reports whether s and other have a slot in common.
func (s *SlotSet) Overlaps(other *SlotSet) bool {
	for i := 0; i < len(s); i += 8 {
		if s.word(i)&other.word(i) != 0 {
			return true
		}
	}
	return false
}

// Empty reports whether the set has no slot.
func (s *SlotSet) Empty() bool { return *s == SlotSet{} }

// First returns the lowest slot, or false if the set is empty.
func (s *SlotSet) First() (slot int, ok bool) {
	slot = s.next(0, 0)
	return slot, slot < Slots
}

// All yields the slots in ascending order. The loop may remove the current one.
func (s *SlotSet) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := 0; i < len(s); i += 8 {
			for w := s.word(i); w != 0; w &= w - 1 {
				if !yield(8*i + bits.TrailingZeros64(w)) {
					return
				}
			}
		}
	}
}

// Ranges yields the first and last slot of each run, in ascending order.
func (s *SlotSet) Ranges() iter.Seq2[int, int] {
	return func(yield func(first, last int) bool) {
		for first := s.next(0, 0); first < Slots; {
			end := s.next(first, ^uint64(0))
			if !yield(first, end-1) {
				return
			}
			first = s.next(end, 0)
		}
	}
}

// next returns the first slot at or after from that is in the set (if skip is 0) or not in it (if skip is all ones). It
// returns Slots if there is none.
func (s *SlotSet) next(from int, skip uint64) int {
	if from >= Slots {
		return Slots
	}
	if w := (s.word(from/64*8) ^ skip) >> (from % 64); w != 0 {
		return from + bits.TrailingZeros64(w)
	}
	for i := from/64*8 + 8; i <= len(s)-8; i += 8 {
		if w := s.word(i); w != skip {
			return 8*i + bits.TrailingZeros64(w^skip)
		}
	}
	return Slots
}
