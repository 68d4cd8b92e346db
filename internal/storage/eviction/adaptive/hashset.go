package adaptive

import "math/bits"

// hashSet is a set of hashes, with linear probing. Every write to the cache adds to one, and a Go map would take twice
// the memory and could not be prefetched. The hashes 0 and 1 count as the same. The zero value is empty.
type hashSet struct {
	slots []uint64 // 0 is a free slot
	len   int
}

// home is the slot at which the search for hash begins.
func (s *hashSet) home(hash uint64) int {
	i, _ := bits.Mul64(mix(hash), uint64(len(s.slots)))
	return int(i)
}

func (s *hashSet) after(i int) int {
	if i+1 == len(s.slots) {
		return 0
	}
	return i + 1
}

// find returns the slot that holds hash, or else the free slot in which hash belongs. The set must have slots.
func (s *hashSet) find(hash uint64) int {
	hash = max(hash, 1)
	i := s.home(hash)
	for s.slots[i] != hash && s.slots[i] != 0 {
		i = s.after(i)
	}
	return i
}

func (s *hashSet) has(hash uint64) bool { return s.len > 0 && s.slots[s.find(hash)] != 0 }

// add inserts hash. If the set has to grow, it makes room for at least the expected number of hashes.
func (s *hashSet) add(hash uint64, expected int) {
	if 5*(s.len+1) > 4*len(s.slots) {
		s.resize(max(2*(s.len+1), expected*8/5))
	}
	if i := s.find(hash); s.slots[i] == 0 {
		s.slots[i] = max(hash, 1)
		s.len++
	}
}

func (s *hashSet) resize(slots int) {
	old := s.slots
	s.slots = make([]uint64, slots)
	for _, hash := range old {
		if hash != 0 {
			s.slots[s.find(hash)] = hash
		}
	}
}

func (s *hashSet) remove(hash uint64) {
	if !s.has(hash) {
		return
	}
	gap := s.find(hash)
	s.slots[gap] = 0
	s.len--
	// The gap would end the search for the hashes behind it, so they are inserted again.
	for i := s.after(gap); s.slots[i] != 0; i = s.after(i) {
		moved := s.slots[i]
		s.slots[i] = 0
		s.slots[s.find(moved)] = moved
	}
}

// firstSlot returns the address of the slot at which the search for hash begins, or nil in an empty set.
func (s *hashSet) firstSlot(hash uint64) *uint64 {
	if s.len == 0 {
		return nil
	}
	return &s.slots[s.home(hash)]
}

// mix spreads a hash over the high bits, because the keys of one table agree in some bits of their hashes.
func mix(hash uint64) uint64 { return hash * 0x9e3779b97f4a7c15 }
