package index

import "sigrun/internal/sys/offheap"

// This file maps increasing, sparse integers to words other than 0.
//
// It is a radix tree of three levels. The top is a Go slice with 8 bytes for every 32,768
// identifiers ever used. Branches and leaves lie off the heap and go when they are empty,
// so memory follows the live identifiers. Get costs three loads.

const (
	leafBits, branchBits = 6, 9
	leafLen, branchLen   = 1 << leafBits, 1 << branchBits
	topShift             = leafBits + branchBits
)

type (
	leaf   [leafLen]uint64
	branch [branchLen]offheap.Ref
)

// idMap is empty when zero, and owns no block when it is empty. Readers may share it.
type idMap struct{ top []offheap.Ref }

// Get returns the word of id, or 0.
func (m *idMap) Get(h *offheap.Heap, id uint64) uint64 {
	if id>>topShift >= uint64(len(m.top)) || m.top[id>>topShift] == 0 {
		return 0
	}
	r := (*branch)(h.Ptr(m.top[id>>topShift]))[id>>leafBits%branchLen]
	if r == 0 {
		return 0
	}
	return (*leaf)(h.Ptr(r))[id%leafLen]
}

var emptyBranch branch

// branchOf returns the branch that covers id. The caller must not change it.
func (m *idMap) branchOf(h *offheap.Heap, id uint64) *branch {
	if id>>topShift >= uint64(len(m.top)) || m.top[id>>topShift] == 0 {
		return &emptyBranch
	}
	return (*branch)(h.Ptr(m.top[id>>topShift]))
}

// Next returns the first identifier from id on and its word. The word is 0 if there is none.
func (m *idMap) Next(h *offheap.Heap, id uint64) (next, word uint64) {
	for id>>topShift < uint64(len(m.top)) {
		if b := m.top[id>>topShift]; b == 0 {
			id |= 1<<topShift - 1
		} else if l := (*branch)(h.Ptr(b))[id>>leafBits%branchLen]; l == 0 {
			id |= leafLen - 1
		} else if word := (*leaf)(h.Ptr(l))[id%leafLen]; word != 0 {
			return id, word
		}
		id++
	}
	return 0, 0
}

// Set maps id to word. A word of 0 removes id.
func (m *idMap) Set(h *offheap.Heap, id, word uint64) {
	for id>>topShift >= uint64(len(m.top)) {
		m.top = append(m.top, 0)
	}
	toBranch := &m.top[id>>topShift]
	b := (*branch)(h.Ptr(ensure(h, toBranch, branchLen)))
	toLeaf := &b[id>>leafBits%branchLen]
	l := (*leaf)(h.Ptr(ensure(h, toLeaf, leafLen)))
	l[id%leafLen] = word
	if word != 0 || *l != (leaf{}) {
		return
	}
	h.Free(*toLeaf, offheap.Tables)
	*toLeaf = 0
	if *b == (branch{}) {
		h.Free(*toBranch, offheap.Tables)
		*toBranch = 0
	}
}

// ensure makes *node an empty node of n slots unless it exists.
func ensure(h *offheap.Heap, node *offheap.Ref, n int) offheap.Ref {
	if *node == 0 {
		*node = h.Alloc(8*n, offheap.Tables)
		clear(h.Space().Bytes(*node, 8*n))
	}
	return *node
}
