package dict

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// scratch gathers the records of one or two segments.
type scratch struct {
	refs   [2*maxBuckets*slots + 64]offheap.Ref
	hashes [2*maxBuckets*slots + 64]uint64
}

// collect gathers the records of e's segment and their hashes. The records are
// touched first, so that their cache misses overlap.
func (d *Dict) collect(h *offheap.Heap, e *entry, refs []offheap.Ref, hashes []uint64) ([]offheap.Ref, []uint64) {
	from := len(refs)
	base := h.Ptr(e.ref())
	for b := range e.buckets() {
		refs = appendRefs(h, addBucket(base, b), refs)
	}
	sum := 0
	for _, r := range refs[from:] {
		sum += int(*(*byte)(h.Ptr(r)))
	}
	invariant.Assert(sum <= 255*len(refs), "bytes are at most 255") // keeps the compiler from dropping the loads
	for _, r := range refs[from:] {
		hashes = append(hashes, Hash(At(h, r).Key())<<d.shift)
	}
	return refs, hashes
}

// grow gives the segment of canonical entry i more room: a fifth to a half more
// buckets (the next of sizes), or another segment.
func (d *Dict) grow(h *offheap.Heap, i uint64, e *entry) {
	var s scratch
	refs, hashes := d.collect(h, e, s.refs[:0], s.hashes[:0])
	want := bucketsFor(len(refs))
	if want <= maxBuckets || e.depth() >= maxDepth || !splits(hashes, e.depth()) {
		d.dir.rebuild(h, i, e.depth(), max(want, e.buckets()+1), e.earliest(), refs, hashes)
		return
	}
	depth, floor := e.depth(), e.earliest()
	if depth == d.dir.depth() {
		d.dir.double(h)
		i *= 2
	}
	freeSegment(h, d.dir.entryAt(h, i))
	n := partition(refs, hashes, depth)
	half := uint64(1) << (d.dir.depth() - depth - 1)
	d.dir.build(h, i, depth+1, bucketsFor(n), floor, refs[:n], hashes[:n])
	d.dir.build(h, i+half, depth+1, bucketsFor(len(refs)-n), floor, refs[n:], hashes[n:])
}

// splits reports whether splitting can separate the hashes: whether they differ in the 32 bits below the top depth
// bits. If they do not (an attacker's keys, or bad luck), the segment grows its overflow chains instead.
func splits(hashes []uint64, depth uint) bool {
	first := hashes[0] << depth >> 32
	for _, x := range hashes {
		if x<<depth>>32 != first {
			return true
		}
	}
	return false
}

// partition moves the records whose hash has bit depth (from the top) clear to
// the front and returns how many they are.
func partition(refs []offheap.Ref, hashes []uint64, depth uint) int {
	n := 0
	for j, x := range hashes {
		if x<<depth>>63 == 0 {
			refs[j], refs[n] = refs[n], refs[j]
			hashes[j], hashes[n] = hashes[n], hashes[j]
			n++
		}
	}
	return n
}

// sizes lists the allowed numbers of buckets per segment. There are only a few large sizes, chosen so that whole blocks
// fill a page. The block that a growing segment frees can then be reused by another segment.
var sizes = [...]int{1, 2, 3, 4, 5, 6, 8, 10, 12, 16, 21, maxBuckets}

func bucketsFor(records int) int { return (records + grownLoad - 1) / grownLoad }

// roundBuckets is the least of the sizes that is at least n, or the largest.
func roundBuckets(n int) int {
	for _, size := range sizes {
		if size >= n {
			return size
		}
	}
	return maxBuckets
}

// shrink gives the segment of canonical entry i fewer buckets, or joins it with
// the other half of the segment that it was split from.
func (d *Dict) shrink(h *offheap.Heap, i uint64, e *entry) {
	var s scratch
	depth := e.depth()
	if depth > 0 {
		half := uint64(1) << (d.dir.depth() - depth)
		j := i ^ half
		o := d.dir.entryAt(h, j)
		if o.depth() == depth && e.count()+o.count() <= maxBuckets*grownLoad/2 {
			refs, hashes := d.collect(h, e, s.refs[:0], s.hashes[:0])
			refs, hashes = d.collect(h, o, refs, hashes)
			floor := min(e.earliest(), o.earliest())
			freeSegment(h, e)
			freeSegment(h, o)
			d.dir.build(h, i&^half, depth-1, bucketsFor(len(refs)), floor, refs, hashes)
			d.dir.halve(h, d.count)
			return
		}
	}
	if e.buckets() > 1 {
		refs, hashes := d.collect(h, e, s.refs[:0], s.hashes[:0])
		d.dir.rebuild(h, i, depth, bucketsFor(len(refs)), e.earliest(), refs, hashes)
	}
}
