// Package btree orders a large sorted set. It is a counted B+tree of references to the
// members' records (dict.Rec), sorted by score and then by member. It lives off the Go
// heap and holds no pointers. The caller owns the records. With distinct keys it
// is also an ordered map of any blocks; see keyed.go.
//
//	inner   n u16, room u16, 4 unused     leaf   base u64
//	        ┌ key of the first element u64       n u16, room u16, shift u8, width u8
//	 room × ┤ child 40 bits │ count, low          ┌ ref 5 bytes
//	        └ its ref 40 b. │ count, high  room × ┤
//	          24 bytes a child                    └ delta, width bytes
//
// Scores are compared by their Key, an integer that sorts as the score does. A leaf
// packs keys as base + delta<<shift. Neighbouring keys are close, and the keys of whole
// numbers end in zeros, so most fit in two to five bytes. Reading a member costs a
// cache miss, so members are read only to break ties. Ranks come from the counts in
// inner nodes.
//
// A block has only a sixteenth more room than its entries need (a quarter more if it is
// small), so a tree is compact whatever the insertion order. A node that overflows
// splits in half, or stays full if it grew at its end. A node that falls below a
// quarter merges with a neighbour or borrows from it.
//
// Invariants: (1) an inner node has the key and the ref of the first element of
// each child, and the number of elements below it; (2) all leaves are equally
// deep; (3) no node but the root is empty, and an inner root has two children;
// (4) Tree.bytes is the size of all blocks.
//
// Insert, Delete, Rank and Seek cost O(log n), Build O(n).
package btree

import (
	"bytes"
	"math"
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

const (
	maxLeaf   = 128 // maximum entries per leaf
	maxInner  = 64  // maximum children per inner node
	refMask   = 1<<offheap.RefBits - 1
	maxHeight = 16 // inner levels; (maxInner/4)^maxHeight exceeds any memory
)

// Tree is the header of a B+tree. The zero value is an empty tree. The header may be stored off-heap. The tree's blocks
// belong to the Heap passed to each method.
type Tree struct {
	root  uint64 // ref | inner levels<<40
	count uint64
	bytes uint64
}

// HeaderSize is the number of bytes of a Tree.
const HeaderSize = int(unsafe.Sizeof(Tree{}))

// Open returns the tree whose header is at offset off, a multiple of 8, in block r. A
// header of zeros is an empty tree. The result is valid until the block is freed.
func Open(h *offheap.Heap, r offheap.Ref, off int) *Tree {
	return (*Tree)(unsafe.Add(h.Ptr(r), off))
}

// Len is the number of elements.
func (t *Tree) Len() int { return int(t.count) }

// Bytes is the size of the tree's blocks.
func (t *Tree) Bytes() int { return int(t.bytes) }

// Key maps a score, which must not be NaN, to an integer that sorts in the same order. +0 and -0 have the same key. The
// result is less than MaxUint64, so key+1 is always a valid lower bound for greater scores.
func Key(score float64) uint64 {
	if score == 0 {
		score = 0 // turns -0 into +0
	}
	b := math.Float64bits(score)
	if b>>63 != 0 {
		return ^b
	}
	return b | 1<<63
}

func (t *Tree) height() int { return int(t.root >> offheap.RefBits) }

func (t *Tree) rootRef() offheap.Ref { return offheap.Ref(t.root & refMask) }

func (t *Tree) setRoot(r offheap.Ref, height int) {
	t.root = uint64(r) | uint64(height)<<offheap.RefBits
}

func memberOf(h *offheap.Heap, r offheap.Ref) []byte { return dict.At(h, r).Key() }

// item is an unpacked leaf entry.
type item struct {
	key uint64
	ref offheap.Ref
}

// place is the path from the root to an element. path[level].i is the child taken in the inner node path[level].n;
// level 0 is the root.
type place struct {
	path [maxHeight]step
	leaf leaf
	ref  offheap.Ref // the leaf's block
	i    int         // the element's index in the leaf
}

type step struct {
	n inner
	i int
}

// find sets p to where the element (key, member) is, or would be inserted. With a nil member, it finds the first
// element whose key is at least key. It returns the number of elements before p. p.i may be one past the leaf's last
// element.
func (t *Tree) find(h *offheap.Heap, key uint64, member []byte, p *place) (rank int) {
	rank = t.findLeaf(h, key, member, p)
	p.i = p.leaf.search(h, key, member)
	return rank + p.i
}

// findRef is like find for an element that is in the tree. Within the leaf, its ref tells it from others of the same
// key, so their members need not be read.
func (t *Tree) findRef(h *offheap.Heap, key uint64, ref offheap.Ref, p *place) (rank int) {
	rank = t.findLeaf(h, key, memberOf(h, ref), p)
	for p.i = p.leaf.search(h, key, nil); p.i < p.leaf.n(); p.i++ {
		if p.leaf.ref(p.i) == ref {
			return rank + p.i
		}
	}
	panic("BUG: a sorted set's member is not in its tree")
}

// findLeaf sets all of p but p.i as find does, and returns the number of elements before the leaf.
func (t *Tree) findLeaf(h *offheap.Heap, key uint64, member []byte, p *place) (rank int) {
	r := t.rootRef()
	for level := range t.height() {
		n := innerAt(h, r)
		i := n.search(h, key, member)
		if i > 0 {
			i--
		}
		p.path[level] = step{n, i}
		rank += n.countBefore(i)
		r = n.child(i)
	}
	p.ref = r
	p.leaf = leafAt(h, r)
	return rank
}

// findRank sets p to the element of the given rank, 0 ≤ rank < Len.
func (t *Tree) findRank(h *offheap.Heap, rank int, p *place) {
	r := t.rootRef()
	for level := range t.height() {
		n := innerAt(h, r)
		i := 0
		for c := n.count(0); rank >= c; c = n.count(i) {
			rank -= c
			i++
		}
		p.path[level] = step{n, i}
		r = n.child(i)
	}
	p.ref = r
	p.leaf = leafAt(h, r)
	p.i = rank
}

// Rank is the number of elements before the one with this key and member.
func (t *Tree) Rank(h *offheap.Heap, key uint64, member []byte) int { return t.rankOf(h, key, member) }

// RankOfRef is the number of elements before the one with this key and record, which must be in the tree.
func (t *Tree) RankOfRef(h *offheap.Heap, key uint64, ref offheap.Ref) int {
	var p place
	return t.findRef(h, key, ref, &p)
}

// Below is the number of elements whose key is less than key.
func (t *Tree) Below(h *offheap.Heap, key uint64) int { return t.rankOf(h, key, nil) }

func (t *Tree) rankOf(h *offheap.Heap, key uint64, member []byte) int {
	if t.count == 0 {
		return 0
	}
	var p place
	return t.find(h, key, member, &p)
}

// BelowMember counts the elements whose member is less than member, or less than or equal to it if equal is set. The
// result is unspecified unless all elements have the same score.
func (t *Tree) BelowMember(h *offheap.Heap, member []byte, equal bool) (rank int) {
	if t.count == 0 {
		return 0
	}
	limit := 0
	if equal {
		limit = 1
	}
	before := func(r offheap.Ref) bool { return bytes.Compare(memberOf(h, r), member) < limit }
	r := t.rootRef()
	for range t.height() {
		n := innerAt(h, r)
		i := max(partition(n.n(), func(i int) bool { return before(n.first(i)) })-1, 0)
		rank += n.countBefore(i)
		r = n.child(i)
	}
	l := leafAt(h, r)
	return rank + partition(l.n(), func(i int) bool { return before(l.ref(i)) })
}

// partition is the first of 0 to n-1 for which before is false, or n.
func partition(n int, before func(i int) bool) int {
	lo, hi := 0, n
	for lo < hi {
		if mid := (lo + hi) / 2; before(mid) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}
