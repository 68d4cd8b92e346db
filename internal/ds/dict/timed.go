package dict

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/sys/offheap"
)

// This file handles the expiry of records, and of the elements inside KindTimed records (hash fields). Only the caller
// knows when an element expires. A segment's earliest expiry covers the elements too, so one comparison tells whether
// anything in the segment can be due.

// Timed is the number of records of KindTimed.
func (d *Dict) Timed() int { return int(d.timed) }

// SetTimed tells the table that a record has changed to or from KindTimed. For a newly timed one, call NoteDue next.
func (d *Dict) SetTimed(timed bool) {
	if timed {
		d.timed++
	} else {
		d.timed--
	}
}

// NoteDue tells the table that something in the record at p expires at ms.
func (d *Dict) NoteDue(h *offheap.Heap, p *Pos, ms clock.UnixMilli) {
	d.dir.entryAt(h, p.index).noteExpiry(ms)
}

// Earliest returns a time before which nothing in the table expires. It reads the directory
// entry of every segment.
func (d *Dict) Earliest(h *offheap.Heap) clock.UnixMilli {
	earliest := clock.UnixMilli(never)
	if d.dir.root == 0 || d.expires == 0 && d.timed == 0 {
		return earliest
	}
	for i := uint64(0); i < 1<<d.dir.depth(); {
		e := d.dir.entryAt(h, i)
		i += 1 << (d.dir.depth() - e.depth())
		earliest = min(earliest, e.earliest())
	}
	return earliest
}

// expirySegments is how many segments Expired looks at before it returns without
// having found anything.
const expirySegments = 4

// Expired finds the first segment, from pos on, with records that expired at or before now, and appends them. It
// returns the position after that segment, or 0 at the end of the table. It skips segments in which nothing can have
// expired, and returns early after scanning a few others without a result. due returns the earliest expiry among the
// elements of a KindTimed record; it may be nil if there are no such records.
func (d *Dict) Expired(
	h *offheap.Heap, pos uint64, now clock.UnixMilli, due func(Rec) clock.UnixMilli, dst []offheap.Ref,
) ([]offheap.Ref, uint64) {
	if d.dir.root == 0 || d.expires == 0 && d.timed == 0 {
		return dst, 0
	}
	from := len(dst)
	i, _ := d.dir.canonical(h, d.dir.index(pos))
	for looked := 0; i < 1<<d.dir.depth() && looked < expirySegments && len(dst) == from; {
		e := d.dir.entryAt(h, i)
		i += 1 << (d.dir.depth() - e.depth())
		if e.earliest() > now {
			continue
		}
		dst = expiredIn(h, e, now, due, dst)
		looked++
	}
	if i == 1<<d.dir.depth() {
		return dst, 0
	}
	return dst, i << 1 << (63 - d.dir.depth())
}

// expiredIn appends the expired records of e's segment and makes its earliest
// expiry exact for the others.
func expiredIn(
	h *offheap.Heap, e *entry, now clock.UnixMilli, due func(Rec) clock.UnixMilli, dst []offheap.Ref,
) []offheap.Ref {
	var room [maxBuckets*slots + 64]offheap.Ref
	all := room[:0]
	base := h.Ptr(e.ref())
	for b := range e.buckets() {
		all = appendRefs(h, addBucket(base, b), all)
	}
	earliest := clock.UnixMilli(never)
	for _, r := range all {
		rec := At(h, r)
		ms := clock.UnixMilli(never)
		if rec.HasExpiry() {
			ms = rec.Expiry()
		}
		if rec.Kind() == KindTimed {
			ms = min(ms, due(rec))
		}
		switch {
		case !rec.HasExpiry() && rec.Kind() != KindTimed:
		case ms <= now:
			dst = append(dst, r)
			earliest = 0 // the segment stays due until a later scan finds the records gone
		default:
			earliest = min(earliest, ms, never-1)
		}
	}
	e.setEarliest(earliest)
	return dst
}
