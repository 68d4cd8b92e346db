package quicklist

import (
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// index is a sparse index that speeds up seeks into the middle of a long list. It is an array of marks, which record
// the starting position of every markEvery-th node. Seek builds it lazily during its walk, so other operations never
// pay for a walk.
//
//	root ──▶  base · from · to · room │ mark mark mark …
//	                                    at 64 · node 64
//
// Positions in marks count from a fixed origin, and base is the position of the first element. Pushes and pops adjust
// base, or drop marks from an end of the array. Any other change in the number of elements or nodes drops the index.
//
// Invariants: (1) a mark names a node of the list, not the first one, and its
// position; (2) marks ascend.
type index struct {
	base     int64
	from, to uint32 // marks [from, to) are valid
	room     uint32 // capacity in marks
}

type mark struct {
	at   int64
	node offheap.Ref
}

const (
	indexSize = int(unsafe.Sizeof(index{}))
	markSize  = int(unsafe.Sizeof(mark{}))

	markEvery = 16 // nodes between two marks
	minNodes  = 64 // Seek uses the index only from this many nodes on
	firstRoom = 14 // initial capacity in marks
	// maxAhead is how many nodes may precede the first mark before the index is reset. Marks can only be appended, so
	// nodes pushed at the head get none.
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

// index returns the list's index, or nil. The pointer is valid until the next call that may add a mark.
func (s seeker) index() *index {
	if x := s.chain.root.index; x != 0 {
		return (*index)(s.chain.h.Ptr(x))
	}
	return nil
}

// marks returns the valid marks.
func (x *index) marks() []mark {
	all := unsafe.Slice((*mark)(unsafe.Add(unsafe.Pointer(x), indexSize)), x.room)
	return all[x.from:x.to]
}

// dropIndex drops the index. Call it before inserting or deleting in the middle of the list.
func (s seeker) dropIndex() {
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

// lookUp uses the index to find element i, which must exist. It returns the node and the element's offset in it.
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

// walk goes forward from m to position at without adding marks, and returns the node and the offset in it. first means
// that at precedes the first mark; a long walk then resets the index.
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

// walkOn goes forward from m, the last mark or the head, to position at, and adds marks on the way.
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

// walkBack returns the node and offset of the n-th element from the end, counting from 1.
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
