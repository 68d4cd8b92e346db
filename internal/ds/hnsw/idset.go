package hnsw

import "slices"

// idSet is a bitmap of IDs. It also lists its members, so that clearing it takes time in proportion to their number,
// and not to the size of the graph.
type idSet struct {
	bits    []uint64
	members []ID
}

// reset empties s, and makes room for the IDs up to top.
func (s *idSet) reset(top ID) {
	for _, id := range s.members {
		s.bits[id/64] = 0
	}
	s.members = s.members[:0]
	s.grow(top)
}

// grow makes room for the IDs up to top.
func (s *idSet) grow(top ID) {
	if n := int(top/64) + 1; n > len(s.bits) {
		s.bits = append(s.bits, make([]uint64, n+n/4-len(s.bits))...)
	}
}

func (s *idSet) has(id ID) bool { return s.bits[id/64]>>(id%64)&1 != 0 }

func (s *idSet) add(id ID) {
	s.bits[id/64] |= 1 << (id % 64)
	s.members = append(s.members, id)
}

// addAll adds the links of l, and returns a view of those that were new.
//
// The processor cannot predict which ones are new, so there is no branch on that. Each ID is written behind the
// members, and their number goes up by 0 or 1.
func (s *idSet) addAll(l linkList) []ID {
	old := len(s.members)
	members := slices.Grow(s.members, len(l))[:old+len(l)]
	words := s.bits

	n := old
	for id := range l.each {
		word := words[id/64]
		words[id/64] = word | 1<<(id%64)
		members[n] = id
		n += int(^word >> (id % 64) & 1)
	}
	s.members = members[:n]
	return members[old:n]
}
