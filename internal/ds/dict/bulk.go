package dict

import (
	"sync/atomic"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Reserve preallocates an empty table for about n records, so that inserting them does not grow it.
func (d *Dict) Reserve(h *offheap.Heap, n int) {
	if d.dir.root != 0 || n <= slots {
		return
	}
	depth, each := uint(0), n
	for ; each > maxBuckets*grownLoad && depth < maxDepth; depth++ {
		each = (each + 1) / 2
	}
	buckets := roundBuckets(bucketsFor(each))
	dir := h.Alloc(entrySize<<depth, offheap.Tables)
	next := directory{root: uint64(dir) | uint64(depth)<<40}
	for i := range uint64(1) << depth {
		*next.entryAt(h, i) = makeEntry(newSegment(h, buckets), depth, buckets, 0, never)
	}
	atomic.StoreUint64(&d.dir.root, next.root)
}

// Fit rebuilds a table that has got far fewer records than Reserve has made room for.
func (d *Dict) Fit(h *offheap.Heap, reserved int) {
	if d.Len() >= reserved/4 {
		return
	}
	var refs []offheap.Ref
	for pos, more := uint64(0), true; more; more = pos != 0 {
		refs, pos = d.Scan(h, pos, refs)
	}
	d.Clear(h)
	for _, r := range refs {
		d.Insert(h, Hash(At(h, r).Key()), r)
	}
}

// batch is how many lookups FindEach prefetches together. A table of up to maxCachedRecords records is likely to be in
// the CPU caches, so its keys are looked up one by one.
const (
	batch            = 64
	maxCachedRecords = 1 << 13
)

// FindEach looks up the key of each record in refs, in order, and tells visit whether d has it. It stops and returns
// false if visit does. The records may belong to another table with the same shift. The lookups are batched so that
// their cache misses overlap. visit may insert or delete the key that it is called for.
func (d *Dict) FindEach(h *offheap.Heap, refs []offheap.Ref, visit func(r offheap.Ref, found bool) bool) bool {
	if d.Len() <= maxCachedRecords {
		return d.findNear(h, refs, visit)
	}
	for len(refs) > 0 {
		n := min(len(refs), batch)
		there := d.findAll(h, refs[:n])
		for i, r := range refs[:n] {
			if !visit(r, there>>i&1 != 0) {
				return false
			}
		}
		refs = refs[n:]
	}
	return true
}

func (d *Dict) findNear(h *offheap.Heap, refs []offheap.Ref, visit func(r offheap.Ref, found bool) bool) bool {
	var p Pos
	for _, r := range refs {
		key := At(h, r).Key()
		if !visit(r, d.Find(h, Hash(key), key, &p)) {
			return false
		}
	}
	return true
}

// findAll returns a mask in which bit i is set if the key of refs[i] is in the table.
func (d *Dict) findAll(h *offheap.Heap, refs []offheap.Ref) (there uint64) {
	var hashes [batch]uint64
	var buckets [batch]unsafe.Pointer
	var tags [batch]uint8
	for _, r := range refs {
		PrefetchRef(h, r)
	}
	for i, r := range refs {
		hashes[i] = Hash(At(h, r).Key())
		buckets[i], tags[i] = d.Prefetch(h, hashes[i])
	}
	for i := range refs {
		if buckets[i] != nil {
			PrefetchRecord(h.Space(), buckets[i], tags[i])
		}
	}
	var p Pos
	for i, r := range refs {
		if d.Find(h, hashes[i], At(h, r).Key(), &p) {
			there |= 1 << i
		}
	}
	return there
}
