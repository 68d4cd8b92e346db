package dict

import (
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/offheap"
)

// directory maps the top bits of a hash to a segment. It builds segments and doubles
// or halves itself; the Dict decides when, and counts the records.
type directory struct {
	root uint64 // ref of the entries | depth<<40, or 0 if there are none; Prefetch reads it atomically
}

// entry is a slot of the directory.
type entry struct {
	seg  uint64 // ref | depth<<40 | buckets<<48
	info uint64 // count | earliest expiry<<16
}

func (e *entry) ref() offheap.Ref          { return offheap.Ref(e.seg & refMask) }
func (e *entry) depth() uint               { return uint(e.seg>>40) & 0xff }
func (e *entry) buckets() int              { return int(e.seg >> 48) }
func (e *entry) count() int                { return int(e.info & 0xffff) }
func (e *entry) earliest() clock.UnixMilli { return clock.UnixMilli(e.info >> 16) }

func (e *entry) setEarliest(ms clock.UnixMilli) { e.info = e.info&0xffff | uint64(ms)<<16 }

func makeEntry(seg offheap.Ref, depth uint, buckets, count int, earliest int64) entry {
	return entry{
		seg:  uint64(seg) | uint64(depth)<<40 | uint64(buckets)<<48,
		info: uint64(count) | uint64(earliest)<<16,
	}
}

func (e *entry) noteExpiry(ms clock.UnixMilli) {
	ms = min(max(ms, 0), never-1)
	if ms < e.earliest() {
		e.setEarliest(ms)
	}
}

func (d *directory) depth() uint { return uint(d.root >> 40) }

// entryAt is directory entry i.
func (d *directory) entryAt(h *offheap.Heap, i uint64) *entry {
	return (*entry)(unsafe.Add(h.Ptr(offheap.Ref(d.root&refMask)), uintptr(i)*entrySize))
}

// index is the directory entry of a hash (already shifted).
func (d *directory) index(x uint64) uint64 {
	return x >> 1 >> (63 - d.depth()) // a depth of 0 shifts everything out
}

// canonicalOf returns the index of the first directory entry that shares e's segment. i is the index of e.
func (d *directory) canonicalOf(i uint64, e *entry) uint64 {
	return i &^ (1<<(d.depth()-e.depth()) - 1)
}

// canonical is the first of the entries of the segment that entry i belongs to.
func (d *directory) canonical(h *offheap.Heap, i uint64) (uint64, *entry) {
	e := d.entryAt(h, i)
	i = d.canonicalOf(i, e)
	return i, d.entryAt(h, i)
}

func (d *directory) create(h *offheap.Heap) {
	seg := newSegment(h, 1)
	dir := h.Alloc(entrySize, offheap.Tables)
	*(*entry)(h.Ptr(dir)) = makeEntry(seg, 0, 1, 0, never)
	atomic.StoreUint64(&d.root, uint64(dir))
}

// rebuild replaces the segment of canonical entry i.
func (d *directory) rebuild(
	h *offheap.Heap, i uint64, depth uint, buckets int, floor clock.UnixMilli, refs []offheap.Ref, hashes []uint64,
) {
	freeSegment(h, d.entryAt(h, i))
	d.build(h, i, depth, buckets, floor, refs, hashes)
}

// build makes a segment of the records and puts it into its directory entries
// from i on. A segment whose records can't be divided has at most maxBuckets
// buckets and long chains. Nothing in records of KindTimed expires before floor.
func (d *directory) build(
	h *offheap.Heap, i uint64, depth uint, buckets int, floor clock.UnixMilli, refs []offheap.Ref, hashes []uint64,
) {
	buckets = roundBuckets(buckets)
	seg := newSegment(h, buckets)
	e := makeEntry(seg, depth, buckets, len(refs), never)
	for j, r := range refs {
		place(h, bucketIn(h, &e, hashes[j]), tagOf(hashes[j]), r)
		rec := At(h, r)
		if rec.HasExpiry() {
			e.noteExpiry(rec.Expiry())
		}
		if rec.Kind() == KindTimed {
			e.noteExpiry(floor)
		}
	}
	for k := range uint64(1) << (d.depth() - depth) {
		*d.entryAt(h, i+k) = e
	}
}

// double doubles the directory.
func (d *directory) double(h *offheap.Heap) {
	old := offheap.Ref(d.root & refMask)
	depth := d.depth()
	n := uint64(1) << depth
	dir := h.Alloc(int(n*2*entrySize), offheap.Tables)
	next := directory{root: uint64(dir) | uint64(depth+1)<<40}
	for i := range n {
		e := *d.entryAt(h, i)
		*next.entryAt(h, 2*i) = e
		*next.entryAt(h, 2*i+1) = e
	}
	atomic.StoreUint64(&d.root, next.root)
	h.Free(old, offheap.Tables)
}

// halve halves the directory for as long as no segment needs its full depth. It checks only when the directory is much
// larger than the records need, so the cost is amortized over the preceding deletes.
func (d *directory) halve(h *offheap.Heap, records uint64) {
	for d.depth() > 0 && uint64(1)<<d.depth() > records/(maxBuckets*slots/8)+1 {
		n := uint64(1) << d.depth()
		for i := uint64(0); i < n; {
			e := d.entryAt(h, i)
			if e.depth() == d.depth() {
				return
			}
			i += 1 << (d.depth() - e.depth())
		}
		dir := h.Alloc(int(n/2*entrySize), offheap.Tables)
		next := directory{root: uint64(dir) | uint64(d.depth()-1)<<40}
		for i := range n / 2 {
			*next.entryAt(h, i) = *d.entryAt(h, 2*i)
		}
		old := offheap.Ref(d.root & refMask)
		atomic.StoreUint64(&d.root, next.root)
		h.Free(old, offheap.Tables)
	}
}

// moveSegment lets m relocate the segment of e, which is canonical entry i.
func (d *directory) moveSegment(m *offheap.Mover, i uint64, e *entry) {
	seg := e.seg&^refMask | uint64(m.Move(e.ref(), offheap.Tables))
	for k := range uint64(1) << (d.depth() - e.depth()) {
		d.entryAt(m.Heap, i+k).seg = seg
	}
}
