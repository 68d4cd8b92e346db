// Package postings is an inverted index off the Go heap: a term dictionary (TermDict) in which each term has a posting
// list (List) of the documents that contain it.
//
// A posting is a document's id and a payload, which this package does not interpret. A list stores the gaps between
// its ids as varints, in blocks with a directory to skip by (Manning, Raghavan and Schütze, "Introduction to
// Information Retrieval", sections 5.3 and 2.3):
//
//	List ─► directory: (last id, address, size) of each sealed block
//	     └► tail: the block that still grows
//	posting: | gap<<2 + min(payload size, 3), uvarint | payload size if 3 or more, uvarint | payload |
//
// The first gap of a block counts from 0, so blocks can be skipped, rewritten and saved one by one. Documents are only
// appended. Deleted ones stay until Sweep removes them.
//
// Invariants: (1) ids lie in [1, 2^62) and increase; (2) no block is empty; (3) a list with a directory has a tail.
//
// Any number of readers may share a dictionary while nobody changes it.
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

// A seek decodes half a block on average, so blocks are small. Only a block with a single posting can be larger.
const (
	maxBlockBytes = 256
	// maxIDOnlyBlockBytes holds where postings have no payload, and so mostly take one byte.
	maxIDOnlyBlockBytes = 64
)

// The low bits of a posting's first varint have the size of a short payload, or else longPayload.
const (
	sizeBits    = 2
	longPayload = 1<<sizeBits - 1
	idLimit     = 1 << (64 - sizeBits)
)

// block is an entry of the directory.
type block struct {
	last uint64 // the id of its last posting
	ref  offheap.Ref
	size uint64 // bytes in use
}

func (b *block) bytes(h *offheap.Heap) []byte { return h.Space().Bytes(b.ref, int(b.size)) }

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

// find returns the number of the first block that reaches id, or else that of the tail.
func (l *List) find(h *offheap.Heap, id uint64) int {
	dir := l.directory(h)
	return sort.Search(len(dir), func(i int) bool { return dir[i].last >= id })
}

// realloc moves the first used bytes of old, which may be 0, to a new allocation of size bytes.
func realloc(h *offheap.Heap, old offheap.Ref, used, size int) offheap.Ref {
	ref := h.Alloc(size, offheap.Values)
	if old != 0 {
		copy(h.Space().Bytes(ref, used), h.Space().Bytes(old, used))
		h.Free(old, offheap.Values)
	}
	return ref
}

// capacity is the size of the allocation for a block with that many bytes in use. It follows from that number alone,
// so that Append need not ask the heap.
func capacity(used int) int {
	const smallStep, largeStep = 16, 64
	if used <= largeStep {
		return (used + smallStep - 1) &^ (smallStep - 1)
	}
	return (used + largeStep - 1) &^ (largeStep - 1)
}

// seal moves the tail into the directory, which grows by half if it is full.
func (l *List) seal(h *offheap.Heap) {
	const entrySize = int(unsafe.Sizeof(block{}))
	used := int(l.sealed) * entrySize
	if l.dir == 0 || used+entrySize > h.Size(l.dir) {
		l.dir = realloc(h, l.dir, used, used+used/2+entrySize)
	}
	l.sealed++
	l.directory(h)[l.sealed-1] = l.tail
	l.tail = block{}
}

// Prefetch starts loading the memory that the next Append writes to.
func (l *List) Prefetch(h *offheap.Heap) {
	offheap.Prefetch(unsafe.Add(h.Ptr(l.tail.ref), l.tail.size))
}

// appendHeader appends what precedes the payload of a posting.
func appendHeader(dst []byte, gap uint64, payloadSize int) []byte {
	dst = binary.AppendUvarint(dst, gap<<sizeBits|uint64(min(payloadSize, longPayload)))
	if payloadSize >= longPayload {
		dst = binary.AppendUvarint(dst, uint64(payloadSize))
	}
	return dst
}

// Append adds a document with a copy of payload. If id is not above all others, it does nothing and returns false.
func (l *List) Append(h *offheap.Heap, id uint64, payload []byte) bool {
	invariant.Assert(0 < id && id < idLimit, "an id that a posting list cannot hold")
	tail := &l.tail
	if id <= tail.last {
		return false
	}

	var buf [2 * binary.MaxVarintLen64]byte
	header := appendHeader(buf[:0], id-tail.last, len(payload))
	limit := maxBlockBytes
	if len(payload) == 0 {
		limit = maxIDOnlyBlockBytes
	}
	if tail.size > 0 && int(tail.size)+len(header)+len(payload) > limit {
		l.seal(h)
		header = appendHeader(buf[:0], id, len(payload))
	}

	used := int(tail.size)
	size := used + len(header) + len(payload)
	if size > capacity(used) {
		tail.ref = realloc(h, tail.ref, used, capacity(size))
	}
	tail.last = id
	tail.size = uint64(size)
	dst := tail.bytes(h)[used:]
	n := copy(dst, header)
	copy(dst[n:], payload)
	l.count++
	return true
}

// Block returns a view of the first block that reaches id, and its last id. The view is nil if there is none.
func (l *List) Block(h *offheap.Heap, id uint64) (data []byte, last uint64) {
	if id > l.tail.last {
		return nil, 0
	}
	b := l.at(h, l.find(h, id))
	return b.bytes(h), b.last
}

// AppendBlock adds a copy of what Block returned, without the ids above maxID and those that l has already.
func (l *List) AppendBlock(h *offheap.Heap, data []byte, maxID uint64) {
	header, _ := binary.Uvarint(data)
	if firstID := header >> sizeBits; firstID <= l.tail.last {
		// A sweep has repacked the blocks while they were being saved, so this one overlaps the one before.
		it := Iterator{data: data}
		for it.nextInBlock() {
			if it.ID <= maxID {
				l.Append(h, it.ID, it.Payload())
			}
		}
		return
	}

	var b block
	it := Iterator{data: data}
	for it.nextInBlock() && it.ID <= maxID {
		b.last = it.ID
		b.size = uint64(it.end)
		l.count++
	}
	if b.size == 0 {
		return
	}
	if l.tail.size > 0 {
		l.seal(h)
	}
	b.ref = h.Alloc(capacity(int(b.size)), offheap.Values)
	copy(b.bytes(h), data)
	l.tail = b
}

// Free empties l.
func (l *List) Free(h *offheap.Heap) {
	if l.count > 0 {
		for i := range l.blocks() {
			h.Free(l.at(h, i).ref, offheap.Values)
		}
	}
	if l.dir != 0 {
		h.Free(l.dir, offheap.Values)
	}
	*l = List{}
}
