package hnsw

import (
	"math"
	"slices"
)

// Match is a node with its distance from something. Matches compare like their distances
// as float32, and then like their IDs. NaN counts as infinity.
type Match uint64

func match(id ID, distance float64) Match {
	if distance != distance {
		distance = math.Inf(1)
	}
	b := math.Float32bits(float32(distance))
	return Match(b^(uint32(int32(b)>>31)|1<<31))<<32 | Match(id)
}

// ID is the node.
func (m Match) ID() ID { return ID(m) }

// Distance is how far away the node is.
func (m Match) Distance() float32 {
	b := uint32(m >> 32)
	return math.Float32frombits(b ^ (uint32(int32(^b)>>31) | 1<<31))
}

// nearer compares distances alone.
func (m Match) nearer(than Match) bool { return m>>32 < than>>32 }

// sortMatches sorts a short list without a branch that depends on the data.
func sortMatches(matches []Match) {
	if len(matches) > 48 {
		slices.Sort(matches)
		return
	}
	for i, m := range matches {
		for j, other := range matches[:i] {
			matches[j], m = min(m, other), max(m, other)
		}
		matches[i] = m
	}
}

// merge adds matches to a sorted list. It also returns the first place that has changed.
func merge(sorted, matches []Match) (all []Match, first int) {
	sortMatches(matches)
	all, first = append(sorted, matches...), len(sorted)
	for i := len(matches) - 1; i >= 0; i-- {
		for ; first > 0 && all[first-1] > matches[i]; first-- {
			all[first+i] = all[first-1]
		}
		all[first+i] = matches[i]
	}
	return all, first
}

// set is a set of IDs that is cleared in time proportional to its members.
type set struct {
	bits    []uint64
	members []ID
}

// reset empties s, and makes room for the IDs up to top.
func (s *set) reset(top ID) {
	for _, id := range s.members {
		s.bits[id/64] = 0
	}
	s.members = s.members[:0]
	if n := int(top/64) + 1; n > len(s.bits) {
		s.bits = make([]uint64, n+n/4)
	}
}

func (s *set) has(id ID) bool { return s.bits[id/64]>>(id%64)&1 != 0 }

func (s *set) add(id ID) {
	s.bits[id/64] |= 1 << (id % 64)
	s.members = append(s.members, id)
}

// addAll adds the links of l, and returns a view of those that were new. Which ones are is
// unpredictable, so it does not branch on that.
func (s *set) addAll(l list) []ID {
	old := len(s.members)
	n, words := old, s.bits
	members := slices.Grow(s.members, len(l))[:old+len(l)]
	for id := range l.each {
		word := words[id/64]
		words[id/64], members[n] = word|1<<(id%64), id
		n += int(^word >> (id % 64) & 1)
	}
	s.members = members[:n]
	return members[old:n]
}
