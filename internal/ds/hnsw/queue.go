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

// queue is a binary heap with the greatest match first. For the least one first, store
// complements. With container/heap, each match would be allocated.
type queue []Match

func (q *queue) push(m Match) {
	*q = append(*q, m)
	q.rise(len(*q)-1, m)
}

// rise puts m into the hole at i, or above it.
func (q queue) rise(i int, m Match) {
	for ; i > 0 && q[(i-1)/2] < m; i = (i - 1) / 2 {
		q[i] = q[(i-1)/2]
	}
	q[i] = m
}

// replaceFirst moves the hole to the bottom before it looks at m. That loop has no branch
// that depends on the data.
func (q queue) replaceFirst(m Match) {
	i := 0
	for child := 1; child < len(q); child = 2*i + 1 {
		right := 0
		if q[min(child+1, len(q)-1)] > q[child] {
			right = 1
		}
		q[i], i = q[child+right], child+right
	}
	q.rise(i, m)
}

func (q *queue) pop() Match {
	first, last := (*q)[0], (*q)[len(*q)-1]
	if *q = (*q)[:len(*q)-1]; len(*q) > 0 {
		q.replaceFirst(last)
	}
	return first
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
	n, bits := old, s.bits
	members := slices.Grow(s.members, len(l))[:old+len(l)]
	for id := range l.each {
		word := bits[id/64]
		bits[id/64], members[n] = word|1<<(id%64), id
		n += int(^word >> (id % 64) & 1)
	}
	s.members = members[:n]
	return members[old:n]
}
