package dict

import (
	"math/bits"
	"sync/atomic"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// CopyTo gives the empty root to a copy of each record of t. It copies the segments as they are, and so hashes nothing.
// If finish is not nil, it gets each new record, to copy and count what that holds outside itself.
func (t Root) CopyTo(to Root, finish func(copied Rec)) {
	from, d := t.Dict(), to.Dict()
	if from.dir.root == 0 {
		return
	}
	c := copier{t, to, finish}
	depth := from.dir.depth()
	dir := directory{root: uint64(to.Heap.Alloc(entrySize<<depth, offheap.Tables)) | uint64(depth)<<40}
	for i := uint64(0); i < 1<<depth; {
		e := *from.dir.entryAt(t.Heap, i)
		e.seg = e.seg&^refMask | uint64(c.segment(&e))
		for range 1 << (depth - e.depth()) {
			*dir.entryAt(to.Heap, i) = e
			i++
		}
	}
	d.count, d.expires, d.timed = from.count, from.expires, from.timed
	atomic.StoreUint64(&d.dir.root, dir.root)
}

type copier struct {
	from, to Root
	finish   func(copied Rec)
}

// block returns a copy of the first n bytes of r.
func (c *copier) block(r offheap.Ref, n int, p offheap.Purpose) offheap.Ref {
	copied := c.to.Heap.Alloc(n, p)
	copy(c.to.Heap.Space().Bytes(copied, n), c.from.Heap.Space().Bytes(r, n))
	return copied
}

// segment returns a copy of the segment of e, with copies of its children and records.
func (c *copier) segment(e *entry) offheap.Ref {
	h := c.to.Heap
	seg := c.block(e.ref(), e.buckets()*bucketSize, offheap.Tables)
	var room [maxBuckets * (slots + childSlots)]unsafe.Pointer
	places := room[:0] // of the refs of records
	for b := range e.buckets() {
		bucket := addBucket(h.Ptr(seg), b)
		for m := usedSlots(bucket); m != 0; m &= m - 1 {
			places = append(places, refAt(bucket, bits.TrailingZeros(m)))
		}
		for link := refAt(bucket, slots-1); *chained(bucket) != 0 && loadRef(link) != 0; {
			storeRef(link, c.block(loadRef(link), childSize, offheap.Tables))
			child := h.Ptr(loadRef(link))
			for s := range childSlots {
				if *childTagAt(child, s) != 0 {
					places = append(places, refAt(child, s))
				}
			}
			link = unsafe.Add(child, childNext)
		}
	}
	for _, at := range places {
		PrefetchRef(c.from.Heap, loadRef(at))
	}
	for _, at := range places {
		storeRef(at, c.record(loadRef(at)))
	}
	return seg
}

func (c *copier) record(r offheap.Ref) offheap.Ref {
	size := At(c.from.Heap, r).Size()
	copied := c.block(r, size, offheap.Values)
	c.to.AddBytes(offheap.RoundUp(size))
	rec := At(c.to.Heap, copied)
	rec.SetEpoch(c.to.Dict().epoch)
	if c.finish != nil {
		c.finish(rec)
	}
	return copied
}
