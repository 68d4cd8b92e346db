// Package postings is an inverted index off the Go heap: a Lexicon of terms, each with the
// List of the documents that contain it.
//
//	List ─► directory: (last id, block, bytes) for each full block
//	     └► tail: the block that still grows
//	block: entries of | id - previous id, uvarint | length, uvarint | payload |
//
// The first id of a block counts from 0, so blocks can be skipped, rewritten and saved one
// by one. Documents are only appended. Deleted ones stay until Sweep removes them.
//
// Invariants: (1) ids are positive and increase; (2) no block is empty; (3) a list with a
// directory has a tail.
//
// Any number of readers may share a lexicon while nobody changes it.
package postings

import (
	"encoding/binary"
	"math"
	"sort"
	"unsafe"

	"sigrun/internal/offheap"
)

// End is the id behind all documents.
const End = math.MaxUint64

// blockBytes bounds a block, unless one entry is larger. A seek decodes half a block.
const blockBytes = 512

type block struct {
	last uint64
	ref  offheap.Ref
	size uint64
}

func (b *block) bytes(h *offheap.Heap) []byte { return h.Space().Bytes(b.ref, int(b.size)) }

// List is empty when zero.
type List struct {
	tail  block
	dir   offheap.Ref
	full  uint32 // blocks in dir
	count uint32
}

// Len is the number of entries, those of deleted documents included.
func (l *List) Len() int { return int(l.count) }

func (l *List) directory(h *offheap.Heap) []block {
	return unsafe.Slice((*block)(h.Ptr(l.dir)), l.full)
}

// at is block i, of which the tail is the last.
func (l *List) at(h *offheap.Heap, i int) *block {
	if i < int(l.full) {
		return &l.directory(h)[i]
	}
	return &l.tail
}

// find returns the first block that reaches id, or else the tail.
func (l *List) find(h *offheap.Heap, id uint64) int {
	dir := l.directory(h)
	return sort.Search(len(dir), func(i int) bool { return dir[i].last >= id })
}

// resize moves the first used bytes of r, which may be 0, to a new block of n bytes.
func resize(h *offheap.Heap, r offheap.Ref, used, n int) offheap.Ref {
	to := h.Alloc(n, offheap.Values)
	if r != 0 {
		copy(h.Space().Bytes(to, used), h.Space().Bytes(r, used))
		h.Free(r, offheap.Values)
	}
	return to
}

// room is the size of the allocation for a block of n bytes. It needs no look at the heap.
func room(n int) int {
	if n <= 64 {
		return (n + 15) &^ 15
	}
	return (n + 63) &^ 63
}

// seal moves the tail into the directory.
func (l *List) seal(h *offheap.Heap) {
	const each = int(unsafe.Sizeof(block{}))
	if used := int(l.full) * each; l.dir == 0 || used+each > h.Size(l.dir) {
		l.dir = resize(h, l.dir, used, used+used/2+each)
	}
	l.full++
	l.directory(h)[l.full-1], l.tail = l.tail, block{}
}

// Prefetch starts loading the place that the next Append writes to.
func (l *List) Prefetch(h *offheap.Heap) {
	offheap.Prefetch(unsafe.Add(h.Ptr(l.tail.ref), l.tail.size))
}

// Append adds a document with a copy of payload. If id is not above all others, it does nothing
// and returns false.
func (l *List) Append(h *offheap.Heap, id uint64, payload []byte) bool {
	t := &l.tail
	if id <= t.last {
		return false
	}
	var buf [2 * binary.MaxVarintLen64]byte
	if t.size > 0 && int(t.size)+len(payload)+len(buf)/2 > blockBytes {
		l.seal(h)
	}
	head := binary.AppendUvarint(binary.AppendUvarint(buf[:0], id-t.last), uint64(len(payload)))
	used := int(t.size)
	n := used + len(head) + len(payload)
	if n > room(used) {
		t.ref = resize(h, t.ref, used, room(n))
	}
	t.last, t.size = id, uint64(n)
	dst := t.bytes(h)[used:]
	copy(dst[copy(dst, head):], payload)
	l.count++
	return true
}

// Block returns a view of the first block that reaches id, and its last id. It is empty if
// there is none.
func (l *List) Block(h *offheap.Heap, id uint64) (data []byte, last uint64) {
	if id > l.tail.last {
		return nil, 0
	}
	b := l.at(h, l.find(h, id))
	return b.bytes(h), b.last
}

// AppendBlock adds a copy of what Block returned, without the ids above limit and those that l
// has passed.
func (l *List) AppendBlock(h *offheap.Heap, data []byte, limit uint64) {
	if first, _ := binary.Uvarint(data); first <= l.tail.last { // a sweep has moved the borders between blocks
		for c := (Cursor{rest: data}); len(c.rest) > 0; {
			if c.step(); c.ID <= limit {
				l.Append(h, c.ID, c.Payload)
			}
		}
		return
	}
	var b block
	for c := (Cursor{rest: data}); len(c.rest) > 0; l.count++ {
		if c.step(); c.ID > limit {
			break
		}
		b.last, b.size = c.ID, uint64(len(data)-len(c.rest))
	}
	if b.size == 0 {
		return
	}
	if l.tail.size > 0 {
		l.seal(h)
	}
	b.ref = h.Alloc(room(int(b.size)), offheap.Values)
	copy(b.bytes(h), data)
	l.tail = b
}

// sweepBlocks is how many blocks one Sweep packs together.
const sweepBlocks = 16

// Sweep removes the documents that are not alive from a few blocks, beginning with the one that
// reaches id. It returns where to go on (End after the last block) and the entries it has seen.
func (l *List) Sweep(h *offheap.Heap, id uint64, alive func(id uint64) bool) (next uint64, seen int) {
	if l.count == 0 {
		return End, 0
	}
	from := l.find(h, id)
	to := min(from+sweepBlocks, int(l.full)+1)
	if next = End; to <= int(l.full) {
		next = l.at(h, to-1).last + 1
	}
	var kept List
	for i := from; i < to; i++ {
		b := l.at(h, i)
		for c := (Cursor{rest: b.bytes(h)}); len(c.rest) > 0; seen++ {
			if c.step(); alive(c.ID) {
				kept.Append(h, c.ID, c.Payload)
			}
		}
		h.Free(b.ref, offheap.Values)
	}
	l.count -= uint32(seen) - kept.count
	l.splice(h, from, to, &kept)
	return next, seen
}

// splice replaces the blocks in [from, to) by those of with, which it consumes.
func (l *List) splice(h *offheap.Heap, from, to int, with *List) {
	l.seal(h)
	if with.count > 0 {
		with.seal(h)
		defer h.Free(with.dir, offheap.Values)
	}
	before := int(l.full)
	after := before - (to - from) + int(with.full)
	for int(l.full) < after {
		l.seal(h)
	}
	dir := l.directory(h)
	copy(dir[from+int(with.full):], dir[to:before])
	copy(dir[from:], with.directory(h))
	if l.full = 0; after > 0 {
		l.full, l.tail = uint32(after-1), dir[after-1]
	}
	if l.full == 0 {
		h.Free(l.dir, offheap.Values)
		l.dir = 0
	}
}

// Free empties l.
func (l *List) Free(h *offheap.Heap) {
	for i := 0; l.count > 0 && i <= int(l.full); i++ {
		h.Free(l.at(h, i).ref, offheap.Values)
	}
	if l.dir != 0 {
		h.Free(l.dir, offheap.Values)
	}
	*l = List{}
}

// Cursor reads a list forwards. A change of the list ends its life.
type Cursor struct {
	ID      uint64 // 0 before the first entry, End behind the last
	Payload []byte // a view

	rest []byte // of the current block
	last uint64 // its last id
	list *List
	heap *offheap.Heap
}

// Cursor returns a cursor before the first entry.
func (l *List) Cursor(h *offheap.Heap) Cursor { return Cursor{list: l, heap: h} }

// Rewind moves back before the first entry.
func (c *Cursor) Rewind() { c.ID, c.last = 0, 0 }

// Seek moves on to the first entry from id on, and returns its id.
func (c *Cursor) Seek(id uint64) uint64 {
	if id > c.last {
		c.ID = 0
		if c.rest, c.last = c.list.Block(c.heap, id); len(c.rest) == 0 {
			c.ID, c.last = End, End
		}
	}
	for c.ID < id {
		c.step()
	}
	return c.ID
}

func (c *Cursor) step() {
	b := c.rest
	delta, size, n := uint64(b[0]), uint64(b[1]), 2
	if delta|size >= 0x80 {
		var m int
		delta, n = binary.Uvarint(b)
		size, m = binary.Uvarint(b[n:])
		n += m
	}
	c.ID += delta
	c.Payload, c.rest = b[n:n+int(size)], b[n+int(size):]
}
