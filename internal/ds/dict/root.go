package dict

import (
	"math/bits"
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// Root is the block of a value whose elements are the records of a Dict:
//
//	+------+-------+------------------+
//	| Dict | bytes | the value's own  |
//	+------+-------+------------------+
//
// bytes is the size of all blocks that belong to records, which the owner counts. While the value is being freed, the
// field holds the freeing flag and the position to resume from.
//
// A Root is a reference: copies are the same block.
type Root struct {
	Heap *offheap.Heap
	Ref  offheap.Ref
}

// RootSize is the byte offset at which the value type's own data begins in a root block.
const RootSize = HeaderSize + 8

// freeing is set in a root's bytes field while the value is being freed. The other bits then hold the next position for
// Dismantle.
const freeing = 1 << 63

// NewRoot returns an empty root. own is the number of extra, zeroed bytes to allocate for the value type's own data.
func NewRoot(h *offheap.Heap, own int) Root {
	r := h.Alloc(RootSize+own, offheap.Values)
	clear(h.Space().Bytes(r, RootSize+own))
	return Root{h, r}
}

// Dict is the table of the records.
func (t Root) Dict() *Dict { return Open(t.Heap, t.Ref, 0) }

func (t Root) word() *uint64 {
	return (*uint64)(unsafe.Add(t.Heap.Ptr(t.Ref), HeaderSize))
}

// Bytes returns the total passed to AddBytes.
func (t Root) Bytes() int {
	invariant.Assert(!t.Freeing(), "a root that is being freed has no bytes")
	return int(*t.word())
}

// AddBytes counts a new block of n bytes, or a freed one if n is negative.
func (t Root) AddBytes(n int) {
	*t.word() += uint64(n)
	if n > 0 {
		d := t.Dict()
		d.largest = max(d.largest, uint8(bits.Len(uint(n))))
	}
}

// LargestBlock bounds the size of any block that the Root of d has ever counted, to within a factor of two.
func (d *Dict) LargestBlock() int { return 1 << d.largest }

// ahead is how many records are prefetched together: enough for their cache misses to overlap.
const ahead = 32

// BatchCap is enough capacity for the records that Root.NextBatch appends, barring deliberate hash collisions.
const BatchCap = 4 * ahead

// Each calls visit for every record, in the order of their hashes, until it returns
// false. visit must not change the table.
func (t Root) Each(visit func(r offheap.Ref) bool) {
	var room [BatchCap]offheap.Ref
	for pos, more := uint64(0), true; more; more = pos != 0 {
		var refs []offheap.Ref
		refs, pos = t.NextBatch(pos, room[:0])
		t.Prefetch(refs)
		for _, r := range refs {
			if !visit(r) {
				return
			}
		}
	}
}

// Prefetch starts loading as many cache lines of each record as a record of the average size touches, up to four.
func (t Root) Prefetch(refs []offheap.Ref) {
	const line = 64
	size := t.Bytes() / max(t.Dict().Len(), 1)
	for _, r := range refs {
		record := t.Heap.Ptr(r)
		switch {
		case size <= line/2:
			offheap.Prefetch(record)
		case size <= line+line/2:
			offheap.PrefetchPair(record)
		default:
			offheap.PrefetchPair(record)
			offheap.PrefetchPair(unsafe.Add(record, 2*line))
		}
	}
}

// NextBatch appends the records of a few buckets from position pos on, and returns the next
// position, or 0 at the end. It avoids the cost of a callback per record.
func (t Root) NextBatch(pos uint64, refs []offheap.Ref) ([]offheap.Ref, uint64) {
	d := t.Dict()
	for {
		refs, pos = d.Scan(t.Heap, pos, refs)
		if pos == 0 || len(refs) >= ahead {
			return refs, pos
		}
	}
}

// Freeing reports whether FreeSome has been called.
func (t Root) Freeing() bool { return *t.word()&freeing != 0 }

// FreeSome frees about n records, and calls drop, if not nil, before freeing each. After the last record it frees the
// root too, and returns true. After the first call, the root may only be freed further.
func (t Root) FreeSome(n int, drop func(r offheap.Ref)) (done bool) {
	var room [512]offheap.Ref
	next := *t.word() &^ freeing
	if !t.Freeing() {
		next = 0
	}
	for d := t.Dict(); n > 0; {
		var refs []offheap.Ref
		refs, next = d.Dismantle(t.Heap, next, room[:0])
		for _, r := range refs {
			PrefetchRef(t.Heap, r)
		}
		for _, r := range refs {
			if drop != nil {
				drop(r)
			}
			t.Heap.Free(r, offheap.Values)
		}
		if next == 0 {
			t.Heap.Free(t.Ref, offheap.Values)
			return true
		}
		n -= len(refs) + 1
	}
	*t.word() = next | freeing
	return false
}
