package dict

import (
	"math"
	"unsafe"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/offheap"
)

// A table can also be a value itself, and hold the members of a set or the fields of a hash. Its header then lies in
// one of the value's blocks. No hash bits are used to select a partition, so its shift is 0.

// HeaderSize is the number of bytes of a table's header.
const HeaderSize = int(unsafe.Sizeof(Dict{}))

// Open returns the table whose header is at offset off, a multiple of 8, in block r. A
// header of zeros is an empty table. The result is valid until the block is freed.
func Open(h *offheap.Heap, r offheap.Ref, off int) *Dict {
	return (*Dict)(unsafe.Add(h.Ptr(r), off))
}

// NewRecord makes a record of shape s in a block for p and returns it with its
// value for the caller to fill.
func NewRecord(h *offheap.Heap, p offheap.Purpose, s Shape, key []byte) (offheap.Ref, []byte) {
	r := h.Alloc(s.Size(len(key)), p)
	return r, s.Write(h.Ptr(r), key)
}

// PrefetchRef prefetches record r.
func PrefetchRef(h *offheap.Heap, r offheap.Ref) { offheap.Prefetch(h.Ptr(r)) }

// ticketsPerBucket is the number of lottery tickets per bucket in Random. With random hashes, fewer than one bucket in
// a million has more records.
const ticketsPerBucket = 32

// Random returns a uniformly random record; the table must not be empty. It looks at about four buckets.
//
// It samples by rejection. Each directory entry owns the same number of lottery tickets, and the buckets of a segment
// share the first tickets of its entries. The records of a bucket hold its first tickets.
func (d *Dict) Random(h *offheap.Heap, src *rng.Source) offheap.Ref {
	for {
		x := src.Uint64()
		i, e := d.dir.canonical(h, d.dir.index(x))
		b, ticket := (d.dir.index(x)-i)*maxBuckets+x/ticketsPerBucket%maxBuckets, x%ticketsPerBucket
		if d.dir.depth() == 0 { // one segment, which may be small
			b = x >> 32 * uint64(e.buckets()) >> 32
		}
		if int(b) >= e.buckets() {
			continue
		}
		bucket := addBucket(h.Ptr(e.ref()), int(b))
		if e.buckets() > 1 && *chained(bucket) == 0 {
			if usedSlots(bucket)>>ticket&1 != 0 {
				return loadRef(refAt(bucket, int(ticket)))
			}
			continue
		}
		var room [ticketsPerBucket]offheap.Ref
		refs := appendRefs(h, bucket, room[:0])
		if len(refs) == d.Len() || len(refs) > ticketsPerBucket {
			ticket = src.Uint64n(uint64(len(refs)))
		}
		if int(ticket) < len(refs) {
			return refs[ticket]
		}
	}
}

// TableBytes returns the size of the table without its records. The result is exact for up to 64 segments, and
// extrapolated from the first 64 otherwise.
func (d *Dict) TableBytes(h *offheap.Heap) int { return d.tableBytes(h, 64) }

// TableError returns by how much TableBytes is too low. It may be negative, and looks at every bucket.
func (d *Dict) TableError(h *offheap.Heap) int { return d.tableBytes(h, math.MaxInt) - d.TableBytes(h) }

func (d *Dict) tableBytes(h *offheap.Heap, sampled int) int {
	if d.dir.root == 0 {
		return 0
	}
	segments, n, records := 0, 0, 0
	i := uint64(0)
	for ; i < 1<<d.dir.depth() && segments < sampled; segments++ {
		e := d.dir.entryAt(h, i)
		i += 1 << (d.dir.depth() - e.depth())
		n += h.Size(e.ref()) + childSize*children(h, e)
		records += e.count()
	}
	if i < 1<<d.dir.depth() {
		n = int(float64(n) * float64(d.Len()) / float64(max(records, 1)))
	}
	return n + h.Size(offheap.Ref(d.dir.root&refMask))
}

// children counts the children of the buckets of e's segment.
func children(h *offheap.Heap, e *entry) (n int) {
	base := h.Ptr(e.ref())
	for b := range e.buckets() {
		n += int(*childCount(addBucket(base, b)))
	}
	return n
}

// Dismantle frees the table one segment at a time. It frees the segment of directory entry i and appends its records, a
// few hundred at most, for the caller to free. Start with i = 0. It returns the next i, or 0 when the whole table is
// gone. The table must not be used between calls.
func (d *Dict) Dismantle(h *offheap.Heap, i uint64, dst []offheap.Ref) ([]offheap.Ref, uint64) {
	if d.dir.root == 0 {
		return dst, 0
	}
	e := d.dir.entryAt(h, i)
	base := h.Ptr(e.ref())
	for b := range e.buckets() {
		dst = appendRefs(h, addBucket(base, b), dst)
	}
	freeSegment(h, e)
	i += 1 << (d.dir.depth() - e.depth())
	if i < 1<<d.dir.depth() {
		return dst, i
	}
	h.Free(offheap.Ref(d.dir.root&refMask), offheap.Tables)
	*d = Dict{shift: d.shift}
	return dst, 0
}

// ScanFrom is a step of a scan with cursors of CursorBits bits: it appends at least
// count records from cursor on, or those of ten times as many buckets, and returns the
// cursor to go on with; 0 after the last one. Every record that exists from the first
// step (cursor 0) to the last is visited at least once.
func (d *Dict) ScanFrom(h *offheap.Heap, cursor uint64, count int, dst []offheap.Ref) ([]offheap.Ref, uint64) {
	const unused = 64 - CursorBits
	from, pos := len(dst), cursor<<unused
	for buckets := 1; ; buckets++ {
		dst, pos = d.Scan(h, pos, dst)
		n := len(dst) - from
		if pos == 0 || n >= count || n > 0 && buckets/10 >= count || buckets/1000 >= count {
			return dst, pos >> unused
		}
	}
}
