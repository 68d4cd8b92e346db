package dict

import (
	"sync/atomic"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Defrag offers the table's own blocks to m, from position pos on, until m is spent. It
// replaces each record by what move returns for it, which must be the record or a copy. It
// returns the position to go on from, as Scan does, and handles at least one bucket.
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

// moveBucket offers the records and the children of bucket b.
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

// moveRecords offers the records of a bucket or child with the given tags.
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
