package dict

import (
	"fmt"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

func addBucket(base unsafe.Pointer, b int) unsafe.Pointer { return unsafe.Add(base, b*bucketSize) }

// Scan appends the records of the bucket that holds position pos, in no order,
// and returns the position behind it; 0 when that was the last one. Positions
// are hashes shifted by the table's shift.
func (d *Dict) Scan(h *offheap.Heap, pos uint64, dst []offheap.Ref) ([]offheap.Ref, uint64) {
	if d.dir.root == 0 {
		return dst, 0
	}
	bucket, next := d.bucketAt(h, pos)
	return appendRefs(h, bucket, dst), next
}

// bucketAt returns the bucket that holds position pos, and the position behind it. The table must have a directory.
func (d *Dict) bucketAt(h *offheap.Heap, pos uint64) (bucket unsafe.Pointer, next uint64) {
	i, e := d.dir.canonical(h, d.dir.index(pos))
	b := int(bucketNumber(pos, e.depth(), uint64(e.buckets())))
	start := i << 1 << (63 - d.dir.depth())
	return addBucket(h.Ptr(e.ref()), b), positionAfter(start, e.depth(), b, e.buckets())
}

// Candidates appends the records whose keys may have the given hash: those of its bucket that have its tag. It does not
// read any record.
func (d *Dict) Candidates(h *offheap.Heap, hash uint64, dst []offheap.Ref) []offheap.Ref {
	if d.dir.root == 0 {
		return dst
	}
	x := hash << d.shift
	b, tag := bucketIn(h, d.dir.entryAt(h, d.dir.index(x)), x), tagOf(x)
	for s := range slots {
		if *tagAt(b, s) == tag {
			dst = append(dst, loadRef(refAt(b, s)))
		}
	}
	if *chained(b) == 0 {
		return dst
	}
	for r := loadRef(refAt(b, slots-1)); r != 0; r = loadRef(unsafe.Add(h.Ptr(r), childNext)) {
		for s := range childSlots {
			if c := h.Ptr(r); *childTagAt(c, s) == tag {
				dst = append(dst, loadRef(refAt(c, s)))
			}
		}
	}
	return dst
}

// Volatile reports whether the segment at pos may hold a record with an expiry.
func (d *Dict) Volatile(h *offheap.Heap, pos uint64) bool {
	if d.dir.root == 0 || d.expires == 0 {
		return false
	}
	_, e := d.dir.canonical(h, d.dir.index(pos))
	return e.earliest() < never
}

// Stats counts the segments, buckets and children of a table and the children
// of its longest chain.
type Stats struct {
	Segments, Buckets, Children, LongestChain int
}

// Stats walks the whole table.
func (d *Dict) Stats(h *offheap.Heap) (s Stats) {
	if d.dir.root == 0 {
		return s
	}
	for i := uint64(0); i < 1<<d.dir.depth(); {
		e := d.dir.entryAt(h, i)
		i += 1 << (d.dir.depth() - e.depth())
		s.Segments++
		s.Buckets += e.buckets()
		base := h.Ptr(e.ref())
		for b := range e.buckets() {
			n := int(*childCount(addBucket(base, b)))
			s.Children += n
			s.LongestChain = max(s.LongestChain, n)
		}
	}
	return s
}

// Check walks the table and reports the first broken invariant.
func (d *Dict) Check(h *offheap.Heap) error {
	if d.dir.root == 0 {
		if d.count != 0 || d.expires != 0 || d.timed != 0 {
			return fmt.Errorf("dict: empty, but counts %d, %d and %d", d.count, d.expires, d.timed)
		}
		return nil
	}
	var total tally
	for i := uint64(0); i < 1<<d.dir.depth(); {
		e := d.dir.entryAt(h, i)
		span := uint64(1) << (d.dir.depth() - e.depth())
		if err := d.checkSegment(h, i, e, &total); err != nil {
			return err
		}
		for k := range span {
			if o := d.dir.entryAt(h, i+k); o.seg != e.seg {
				return fmt.Errorf("dict: entry %d differs from its canonical %d", i+k, i)
			}
		}
		i += span
	}
	if counted := (tally{d.Len(), d.Expires(), d.Timed()}); total != counted {
		return fmt.Errorf("dict: holds %+v, counts %+v", total, counted)
	}
	return nil
}

// tally counts the records of a table as its header does.
type tally struct{ records, expires, timed int }

// checkSegment verifies the segment of entry i, and adds its record counts to all.
func (d *Dict) checkSegment(h *offheap.Heap, i uint64, e *entry, all *tally) error {
	base, before := h.Ptr(e.ref()), all.records
	for b := range e.buckets() {
		bucket := addBucket(base, b)
		for _, r := range appendRefs(h, bucket, nil) {
			rec := At(h, r)
			x := Hash(rec.Key()) << d.shift
			if c, _ := d.dir.canonical(h, d.dir.index(x)); c != i || bucketIn(h, e, x) != bucket {
				return fmt.Errorf("dict: key %q is in the wrong bucket", rec.Key())
			}
			var p Pos
			if !d.Find(h, Hash(rec.Key()), rec.Key(), &p) || p.Ref() != r {
				return fmt.Errorf("dict: key %q appears twice", rec.Key())
			}
			if rec.HasExpiry() {
				all.expires++
				if rec.Expiry() < e.earliest() {
					return fmt.Errorf("dict: key %q expires before its segment's earliest", rec.Key())
				}
			}
			if rec.Kind() == KindTimed {
				all.timed++
			}
			all.records++
		}
	}
	if n := all.records - before; n != e.count() {
		return fmt.Errorf("dict: segment %d holds %d, counts %d", i, n, e.count())
	}
	return nil
}

// Drain removes the records of the bucket at position pos and appends them to dst. It returns the next position, or 0
// after the last bucket. While a table is being drained, only Scan and Find may be used on it. Call Clear once its Len
// is 0.
func (d *Dict) Drain(h *offheap.Heap, pos uint64, dst []offheap.Ref) ([]offheap.Ref, uint64) {
	from := len(dst)
	dst, next := d.Scan(h, pos, dst)
	if len(dst) == from {
		return dst, next
	}
	_, e := d.dir.canonical(h, d.dir.index(pos))
	b := addBucket(h.Ptr(e.ref()), int(bucketNumber(pos, e.depth(), uint64(e.buckets()))))
	freeChildren(h, b)
	clear(unsafe.Slice((*byte)(b), bucketSize))
	for _, r := range dst[from:] {
		d.count--
		e.info--
		d.forget(At(h, r))
	}
	return dst, next
}
