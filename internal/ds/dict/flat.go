package dict

import (
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/lenprefix"
	"sigrun/internal/sys/offheap"
)

// The flat (serialized) form of a table that holds a collection's elements:
//
//	table:   | depth of the directory u8 | segments | records |
//	segment: | depth u8 | buckets u8 |
//	record:  | length of the key, uvarint | key | what the value's type adds |
//
// The segments come in the order of the directory, until they fill it. The records come in the order of Each, up to the
// end. With the same seed, that is enough to rebuild a table with the same order and the same cursors. The form has no
// hashes, so a process with another seed can use it too.

// AppendFlat appends the flat form of the table. After each key it calls more, unless that is nil, to append the rest
// of the record. It refuses a table that is empty, or in which anything expires.
func (t Root) AppendFlat(dst []byte, more func(dst []byte, rec Rec) []byte) (_ []byte, ok bool) {
	d := t.Dict()
	if d.count == 0 || d.expires != 0 || d.timed != 0 {
		return dst, false
	}
	dst = d.dir.appendGeometry(t.Heap, dst)
	t.Each(func(r offheap.Ref) bool {
		rec := At(t.Heap, r)
		dst = lenprefix.Append(dst, rec.Key())
		if more != nil {
			dst = more(dst, rec)
		}
		return true
	})
	return dst, true
}

// RestoreFlat fills a new root from a result of AppendFlat. For each key it calls record, which makes a new record from
// the key and the beginning of src, counts its bytes, and returns the rest of src.
//
// If the seed is still the same, so are the order of the records and the steps of a scan.
func (t Root) RestoreFlat(flat []byte, record func(key, src []byte) (r offheap.Ref, rest []byte)) {
	h, d := t.Heap, t.Dict()
	flat = d.dir.restoreGeometry(h, flat)
	var room [4 * slots]hashed
	run := room[:0] // the records of one bucket
	last, ordered := uint64(0), true
	for len(flat) > 0 {
		key, src := lenprefix.Cut(flat)
		next := hashed{hash: Hash(key)}
		next.ref, flat = record(key, src)
		if ordered {
			if at := d.dir.bucketOrder(h, next.hash); at != last {
				d.fillBucket(h, run)
				run, last, ordered = run[:0], at, at > last
			}
		}
		if ordered {
			run = append(run, next)
		} else {
			d.Insert(h, next.hash, next.ref) // the seed has changed, so a segment may have to grow
		}
	}
	d.fillBucket(h, run)
}

// FlatRecords returns the records of a flat form: all that follows the segments.
func FlatRecords(flat []byte) []byte {
	depth, rest := uint(flat[0]), flat[1:]
	for i := uint64(0); i < 1<<depth; rest = rest[2:] {
		i += 1 << (depth - uint(rest[0]))
	}
	return rest
}

// hashed is a record and the hash of its key.
type hashed struct {
	ref  offheap.Ref
	hash uint64
}

// fillBucket adds the records of a bucket that is still empty, so that appendRefs returns them in this order. Insert
// would not do: it puts each new child in front, and it may grow the segment.
func (d *Dict) fillBucket(h *offheap.Heap, run []hashed) {
	if len(run) == 0 {
		return
	}
	_, e := d.dir.canonical(h, d.dir.index(run[0].hash))
	e.info += uint64(len(run))
	d.count += uint64(len(run))
	b, own := bucketIn(h, e, run[0].hash), len(run)
	if own > slots {
		own, *chained(b) = slots-1, 1
	}
	for s, it := range run[:own] {
		*tagAt(b, s) = tagOf(it.hash)
		storeRef(refAt(b, s), it.ref)
	}
	tenth := refAt(b, slots-1)
	for end := len(run); end > own; end -= childSlots { // backwards, because only the first child may have room
		cr := h.Alloc(childSize, offheap.Tables)
		c := h.Ptr(cr)
		clear(unsafe.Slice((*byte)(c), childSize))
		for s, it := range run[max(own, end-childSlots):end] {
			*childTagAt(c, s) = tagOf(it.hash)
			storeRef(refAt(c, s), it.ref)
		}
		storeRef(unsafe.Add(c, childNext), loadRef(tenth))
		storeRef(tenth, cr)
		*childCount(b)++
	}
}

// bucketOrder is a number for the bucket of hash x. The numbers ascend in the order of a scan.
func (d *directory) bucketOrder(h *offheap.Heap, x uint64) uint64 {
	i, e := d.canonical(h, d.index(x))
	return i*maxBuckets + bucketNumber(x, e.depth(), uint64(e.buckets()))
}

// appendGeometry appends the depth and the segments of the flat form.
func (d *directory) appendGeometry(h *offheap.Heap, dst []byte) []byte {
	dst = append(dst, byte(d.depth()))
	for i := uint64(0); i < 1<<d.depth(); {
		e := d.entryAt(h, i)
		dst = append(dst, byte(e.depth()), byte(e.buckets()))
		i += 1 << (d.depth() - e.depth())
	}
	return dst
}

// restoreGeometry creates the directory that src begins with, with empty segments. It returns the rest of src.
func (d *directory) restoreGeometry(h *offheap.Heap, src []byte) (rest []byte) {
	depth := uint(src[0])
	atomic.StoreUint64(&d.root, uint64(h.Alloc(entrySize<<depth, offheap.Tables))|uint64(depth)<<40)
	rest = src[1:]
	for i := uint64(0); i < 1<<depth; rest = rest[2:] {
		d.build(h, i, uint(rest[0]), int(rest[1]), never, nil, nil)
		i += 1 << (depth - uint(rest[0]))
	}
	return rest
}
