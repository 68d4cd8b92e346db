package dict

import (
	"sync/atomic"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Defrag lets m relocate the table's own blocks, starting at position pos, until m's budget is spent. It replaces each
// record with the result of move, which must be the record or a copy. It handles at least one bucket, and returns the
// position to resume from, or 0 at the end.
func (d *Dict) Defrag(m *offheap.Mover, pos uint64, move func(offheap.Ref) offheap.Ref) (next uint64) {
	if d.dir.root == 0 {
		return 0
	}
	if pos == 0 {
		dir := m.Move(offheap.Ref(d.dir.root&refMask), offheap.Tables)
		atomic.StoreUint64(&d.dir.root, d.dir.root&^refMask|uint64(dir))
	}
	for {
		i, e := d.dir.canonical(m.Heap, d.dir.index(pos))
		b := int(bucketNumber(pos, e.depth(), uint64(e.buckets())))
		if b == 0 {
			d.dir.moveSegment(m, i, e)
		}
		moveBucket(m, addBucket(m.Heap.Ptr(e.ref()), b), move)
		m.Budget--
		pos = positionAfter(i<<1<<(63-d.dir.depth()), e.depth(), b, e.buckets())
		if pos == 0 || m.Spent() {
			return pos
		}
	}
}

// moveBucket defragments the records and the overflow children of bucket b.
func moveBucket(m *offheap.Mover, b unsafe.Pointer, move func(offheap.Ref) offheap.Ref) {
	moveRecords(m.Heap, b, unsafe.Slice(tagAt(b, 0), slots-int(*chained(b))), move)
	if *chained(b) == 0 {
		return
	}
	for link := refAt(b, slots-1); loadRef(link) != 0; {
		storeRef(link, m.Move(loadRef(link), offheap.Tables))
		c := m.Heap.Ptr(loadRef(link))
		moveRecords(m.Heap, c, unsafe.Slice(childTagAt(c, 0), childSlots), move)
		link = unsafe.Add(c, childNext)
	}
}

// moveRecords replaces each record in b, a bucket or an overflow child, with the result of move. tags are the tags of
// b's slots.
func moveRecords(h *offheap.Heap, b unsafe.Pointer, tags []uint8, move func(offheap.Ref) offheap.Ref) {
	for s := range tags {
		PrefetchRef(h, loadRef(refAt(b, s)))
	}
	for s, tag := range tags {
		if tag != 0 {
			storeRef(refAt(b, s), move(loadRef(refAt(b, s))))
		}
	}
}
