package quicklist

import (
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// The index of a list of many nodes is a row of marks: where in the list every so
// many nodes begin. It makes the way to an index in the middle short. Seek writes
// it down as it goes, so it costs nobody a walk that has not asked for one.
//
//	root ──▶  base · from · to · room │ mark mark mark …
//	                                    at 64 · node 64
//
// Positions in marks count from an origin that does not move: base is that of the
// first element. What happens at an end of the list changes base, or drops marks
// from an end of the row. Any other change of how many elements or nodes there are
// drops the index.
//
// Invariants: (1) a mark names a node of the list, not the first one, and its
// position; (2) marks ascend.
type index struct {
	base     int64
	from, to uint32 // the marks that count
	room     uint32 // how many marks there is room for
}

type mark struct {
	at   int64
	node offheap.Ref
}

const (
	indexSize = int(unsafe.Sizeof(index{}))
	markSize  = int(unsafe.Sizeof(mark{}))

	markEvery = 16 // nodes
	minNodes  = 64 // of a list that has an index
	firstRoom = 14 // marks
	// maxAhead is how many nodes may gather in front of the first mark before the
	// row begins anew: marks can only be added at its end.
	maxAhead = 4 * markEvery
)

// seeker finds the node that holds a position, and maintains the index for that. It
// never changes the chain.
type seeker struct{ chain chain }

func (c chain) seeker() seeker { return seeker{c} }

// find returns the node that holds element i, which exists, and the element's index
// within that node.
func (s seeker) find(i int) (r offheap.Ref, rest int) {
	switch t := s.chain.root; {
	case t.nodes >= minNodes:
		return s.lookUp(i)
	case i < int(t.count)/2:
		return s.walk(mark{0, t.head}, int64(i), false)
	default:
		return s.walkBack(int(t.count) - i)
	}
}

// index is the list's, nil if it has none. It dies with the next call that may add
// a mark.
func (s seeker) index() *index {
	if x := s.chain.root.index; x != 0 {
		return (*index)(s.chain.h.Ptr(x))
	}
	return nil
}

// marks are all that count.
func (x *index) marks() []mark {
	all := unsafe.Slice((*mark)(unsafe.Add(unsafe.Pointer(x), indexSize)), x.room)
	return all[x.from:x.to]
}

// forget drops the index: elements are about to come or go elsewhere than at an end.
func (s seeker) forget() {
	if t := s.chain.root; t.index != 0 {
		s.chain.h.Free(t.index, offheap.Values)
		t.index = 0
	}
}

// moved notes that n elements were removed from the front, or -n added there, and that some may
// have been removed from the back. The root already counts them.
func (s seeker) moved(n int) {
	x := s.index()
	if x == nil {
		return
	}
	x.base += int64(n)
	end := x.base + int64(s.chain.root.count)
	row := x.marks()
	for len(row) > 0 && row[len(row)-1].at >= end {
		row = row[:len(row)-1]
		x.to--
	}
	for len(row) > 0 && row[0].at <= x.base {
		row = row[1:]
		x.from++
	}
}

// lookUp is the node that holds the element with an index, which there is, and which
// of the node's elements it is.
func (s seeker) lookUp(i int) (r offheap.Ref, rest int) {
	if s.chain.root.index == 0 {
		r := s.chain.h.Alloc(indexSize+firstRoom*markSize, offheap.Values)
		*(*index)(s.chain.h.Ptr(r)) = index{room: firstRoom}
		s.chain.root.index = r
	}
	x := s.index()
	row := x.marks()
	at := x.base + int64(i)
	below, end := 0, len(row) // row[:below] are at or before at, row[end:] behind it
	for below < end {
		if mid := int(uint(below+end) / 2); row[mid].at <= at {
			below = mid + 1
		} else {
			end = mid
		}
	}
	start := mark{x.base, s.chain.root.head}
	if below > 0 {
		start = row[below-1]
	}
	if below < len(row) {
		return s.walk(start, at, below == 0)
	}
	if tail := x.base + int64(s.chain.root.count); tail-at < at-start.at {
		return s.walkBack(int(tail - at))
	}
	return s.walkOn(start, at)
}

// walk goes from a mark to the node that holds position at, where there is a mark
// behind that. From the first node it may be far.
func (s seeker) walk(m mark, at int64, first bool) (r offheap.Ref, rest int) {
	r, rest = m.node, int(at-m.at)
	nodes := 0
	for c := s.chain.node(r).count(); rest >= c; c = s.chain.node(r).count() {
		rest -= c
		r = s.chain.node(r).next()
		nodes++
	}
	if first && nodes > maxAhead {
		x := s.index()
		x.from, x.to = 0, 0
	}
	return r, rest
}

// walkOn is walk where there is no mark any more, and adds those of the way.
func (s seeker) walkOn(m mark, at int64) (r offheap.Ref, rest int) {
	nodes := 0
	for c := s.chain.node(m.node).count(); at-m.at >= int64(c); c = s.chain.node(m.node).count() {
		m = mark{m.at + int64(c), s.chain.node(m.node).next()}
		nodes++
		if nodes%markEvery == 0 {
			s.addMark(m)
		}
	}
	return m.node, int(at - m.at)
}

// walkBack is the node of the element that is the n-th from the end, from 1.
func (s seeker) walkBack(n int) (r offheap.Ref, rest int) {
	r = s.chain.root.tail
	c := s.chain.node(r).count()
	for ; n > c; c = s.chain.node(r).count() {
		n -= c
		r = s.chain.node(r).prev()
	}
	return r, c - n
}

// addMark puts m behind all marks.
func (s seeker) addMark(m mark) {
	x := s.index()
	if x.to == x.room {
		x = s.makeMarkRoom(x)
	}
	x.to++
	row := x.marks()
	row[len(row)-1] = m
}

// makeMarkRoom returns an index that has room for another mark.
func (s seeker) makeMarkRoom(x *index) *index {
	row := x.marks()
	if x.from > x.room/2 {
		x.from, x.to = 0, uint32(len(row))
		copy(x.marks(), row)
		return x
	}
	old, room := s.chain.root.index, uint32(2*len(row))
	r := s.chain.h.Alloc(indexSize+int(room)*markSize, offheap.Values)
	y := (*index)(s.chain.h.Ptr(r))
	*y = index{base: x.base, to: uint32(len(row)), room: room}
	copy(y.marks(), row)
	s.chain.h.Free(old, offheap.Values)
	s.chain.root.index = r
	return y
}
