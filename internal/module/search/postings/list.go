// Package postings is an inverted index off the Go heap: a Lexicon of terms, each with the
// List of the documents that contain it.
//
//	List ─► directory: (last id, block, bytes) for each full block
//	     └► tail: the block that still grows
//	block: entries of | (id - previous id)<<2 + min(length, 3), uvarint | length if 3 or more, uvarint | payload |
//
// The first id of a block counts from 0, so blocks can be skipped, rewritten and saved one
// by one. Documents are only appended. Deleted ones stay until Sweep removes them.
//
// Invariants: (1) ids lie in [1, 2^62) and increase; (2) no block is empty; (3) a list with a
// directory has a tail.
//
// Any number of readers may share a lexicon while nobody changes it.
package postings

import (
	"encoding/binary"
	"math"
	"sort"
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// End is the id behind all documents.
const End = math.MaxUint64

// A seek decodes half a block, so blocks are small. Only a single entry can exceed these sizes.
const (
	blockBytes = 256
	bareBytes  = 64 // where entries have no payload, and mostly take one byte
)

// long is the length from which a payload's length is written apart.
const long = 3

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

func appendHead(dst []byte, delta uint64, size int) []byte {
	dst = binary.AppendUvarint(dst, delta<<2|uint64(min(size, long)))
	if size >= long {
		dst = binary.AppendUvarint(dst, uint64(size))
	}
	return dst
}

// Append adds a document with a copy of payload. If id is not above all others, it does nothing
// and returns false.
func (l *List) Append(h *offheap.Heap, id uint64, payload []byte) bool {
	invariant.Assert(0 < id && id < 1<<62, "an id that a posting list cannot hold")
	t := &l.tail
	if id <= t.last {
		return false
	}
	var buf [2 * binary.MaxVarintLen64]byte
	head := appendHead(buf[:0], id-t.last, len(payload))
	if n := int(t.size) + len(head) + len(payload); t.size > 0 && (n > blockBytes || n > bareBytes && len(payload) == 0) {
		l.seal(h)
		head = appendHead(buf[:0], id, len(payload))
	}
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
	if first, _ := binary.Uvarint(data); first>>2 <= l.tail.last { // a sweep has moved the borders between blocks
		c := Iterator{data: data}
		for c.end < len(c.data) {
			c.skip(c.ID + 1)
			if c.ID <= limit {
				l.Append(h, c.ID, c.Payload())
			}
		}
		return
	}
	var b block
	c := Iterator{data: data}
	for ; c.end < len(c.data); l.count++ {
		c.skip(c.ID + 1)
		if c.ID > limit {
			break
		}
		b.last, b.size = c.ID, uint64(c.end)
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
	next = End
	if to <= int(l.full) {
		next = l.at(h, to-1).last + 1
	}
	if n, all := l.allAlive(h, from, to, alive); all {
		return next, n
	}
	var kept List
	for i := from; i < to; i++ {
		b := l.at(h, i)
		c := Iterator{data: b.bytes(h)}
		for ; c.end < len(c.data); seen++ {
			c.skip(c.ID + 1)
			if alive(c.ID) {
				kept.Append(h, c.ID, c.Payload())
			}
		}
		h.Free(b.ref, offheap.Values)
	}
	l.count -= uint32(seen) - kept.count
	l.splice(h, from, to, &kept)
	return next, seen
}

// allAlive reports whether the blocks in [from, to) have nothing to remove, and then their entries.
func (l *List) allAlive(h *offheap.Heap, from, to int, alive func(id uint64) bool) (entries int, all bool) {
	for i := from; i < to; i++ {
		c := Iterator{data: l.at(h, i).bytes(h)}
		for c.end < len(c.data) {
			c.skip(c.ID + 1)
			if !alive(c.ID) {
				return 0, false
			}
			entries++
		}
	}
	return entries, true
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
	l.full = 0
	if after > 0 {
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

// Iterator reads a list forwards. A change of the list ends its life.
type Iterator struct {
	ID uint64 // 0 before the first entry, End behind the last

	data       []byte // the current block
	last       uint64 // its last id
	start, end int    // of the payload
	list       *List
	heap       *offheap.Heap
}

// Iterator returns a cursor before the first entry.
func (l *List) Iterator(h *offheap.Heap) Iterator { return Iterator{list: l, heap: h} }

// Rewind moves back before the first entry.
func (c *Iterator) Rewind() { c.ID, c.last = 0, 0 }

// Seek moves on to the first entry from id on, and returns its id.
func (c *Iterator) Seek(id uint64) uint64 {
	if id > c.last {
		c.ID, c.start, c.end = 0, 0, 0
		c.data, c.last = c.list.Block(c.heap, id)
		if len(c.data) == 0 {
			c.ID, c.last = End, End
		}
	}
	c.skip(id)
	return c.ID
}

// Payload is a view of the current entry's.
func (c *Iterator) Payload() []byte { return c.data[c.start:c.end] }

// skip is Seek within the block.
func (c *Iterator) skip(to uint64) {
	b, id, start, end := c.data, c.ID, c.start, c.end
	for id < to {
		var head uint64
		head, start = uvarint(b, end)
		size := head & long
		if size == long {
			size, start = uvarint(b, start)
		}
		id, end = id+head>>2, start+int(size)
	}
	c.ID, c.start, c.end = id, start, end
}

// uvarint is binary.Uvarint at b[i:] without the checks for damage. It returns where it ends.
func uvarint(b []byte, i int) (v uint64, end int) {
	v = uint64(b[i] & 0x7f)
	for shift := uint(7); b[i] >= 0x80; shift += 7 {
		i++
		v |= uint64(b[i]&0x7f) << (shift % 64)
	}
	return v, i + 1
}
