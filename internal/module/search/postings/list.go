// Package postings is an inverted index off the Go heap: a term dictionary (TermDict) in which each term has a posting
// list (List) of the documents that contain it.
//
// A list consists of blocks, with a directory to skip by (Manning, Raghavan and Schütze, "Introduction to Information
// Retrieval", section 2.3):
//
//	List ─► directory: (last id, address, number of rows, bits of each column) of each sealed block
//	     └► tail: the same for the block that still grows
//	block:  | rows ─► free space ◄─ payloads | first id, u64 |
//	row:    | gap between ids | frequency | fields | size of the payload |
//
// As in Lucene and tantivy, a block packs each column into as many bits as its largest value needs. So reading takes no
// branch that depends on the data, and a query that needs no positions touches no payload. Those libraries pack a block
// once it is full. Here a document must be found at once, so rows and payloads grow towards each other, and the tail is
// read like any other block.
//
// Blocks do not depend on each other, so they can be skipped, rewritten and saved one by one. Documents are only
// appended. Deleted ones stay until Sweep removes them.
//
// Invariants: (1) ids lie in [1, 2^56) and increase; (2) no block is empty; (3) a list with a directory has a tail.
//
// Any number of readers may share a dictionary while nobody changes it.
package postings

import (
	"math"
	"sort"
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// End is a sentinel id, greater than the id of any document.
const End = math.MaxUint64

// FirstField is the mask with only the first field. It is the default for Posting.Fields, and takes no bits to store.
const FirstField = 1

// Posting says how a term occurs in a document. Its numbers have at most ValueBits bits.
type Posting struct {
	ID      uint64 // document id, at least 1
	Freq    uint64 // term frequency, at least 1
	Fields  uint64 // bit mask of the fields that contain the term
	Payload []byte // this package does not interpret it
}

func isID(id uint64) bool { return 0 < id && id < 1<<ValueBits }

// List is a posting list. The zero value is empty.
type List struct {
	tail   block
	dir    offheap.Ref
	sealed uint32 // blocks in dir
	count  uint32
}

// Len is the number of postings, those of deleted documents included.
func (l *List) Len() int { return int(l.count) }

func (l *List) directory(h *offheap.Heap) []block {
	return unsafe.Slice((*block)(h.Ptr(l.dir)), l.sealed)
}

// blocks is the number of blocks of a list that is not empty.
func (l *List) blocks() int { return int(l.sealed) + 1 }

// at returns block i. The tail is the last.
func (l *List) at(h *offheap.Heap, i int) *block {
	if i < int(l.sealed) {
		return &l.directory(h)[i]
	}
	return &l.tail
}

// find returns the number of the first block whose last id is >= id, or else the number of the tail. It tries guess
// first.
func (l *List) find(h *offheap.Heap, id uint64, guess int) int {
	dir := l.directory(h)
	reaches := func(i int) bool { return i >= len(dir) || dir[i].last >= id }
	if reaches(guess) && (guess == 0 || !reaches(guess-1)) {
		return guess
	}
	return sort.Search(len(dir), reaches)
}

// seal moves the tail into the directory, which grows by half if it is full.
func (l *List) seal(h *offheap.Heap) {
	const entrySize = int(unsafe.Sizeof(block{}))
	used := int(l.sealed) * entrySize
	if l.dir == 0 || used+entrySize > h.Size(l.dir) {
		old, entries := l.dir, l.directory(h)
		l.dir = h.Alloc(used+used/2+entrySize, offheap.Values)
		copy(l.directory(h), entries)
		if old != 0 {
			h.Free(old, offheap.Values)
		}
	}
	l.sealed++
	l.directory(h)[l.sealed-1] = l.tail
	l.tail = block{}
}

// push makes b the tail.
func (l *List) push(h *offheap.Heap, b block) {
	if l.count > 0 {
		l.seal(h)
	}
	l.tail = b
	l.count += uint32(b.rows)
}

// Prefetch starts loading the memory that the next Append writes to.
func (l *List) Prefetch(h *offheap.Heap) {
	s, start := l.tail.shape(), h.Ptr(l.tail.ref())
	offheap.Prefetch(unsafe.Add(start, s.layout.rowBytes(s.rows)))
	offheap.Prefetch(unsafe.Add(start, capacity(s.usedBytes())-s.endBytes()))
}

// Append adds a copy of p. If its id is not above all others, it does nothing and returns false.
func (l *List) Append(h *offheap.Heap, p *Posting) bool {
	invariant.Assert(isID(p.ID) && ((p.Freq-1)|p.Fields)>>ValueBits == 0, "a posting that a list cannot hold")
	if p.ID <= l.tail.last {
		return false
	}
	for !l.tail.add(h, p) {
		l.seal(h)
	}
	l.count++
	return true
}

// Free empties l.
func (l *List) Free(h *offheap.Heap) {
	if l.count > 0 {
		for i := range l.blocks() {
			h.Free(l.at(h, i).ref(), offheap.Values)
		}
	}
	if l.dir != 0 {
		h.Free(l.dir, offheap.Values)
	}
	*l = List{}
}
