// Package slottable divides a hash table by the spare bits of its hashes, where a cluster puts
// the hash slot. Each subtable grows by itself, so they may differ in size by any factor. An
// empty one costs only its header.
package slottable

import (
	"fmt"
	"unsafe"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Table is one Dict or several. Methods that Dict has too mean the same here. A position has
// the subtable in its top bits, followed by the position within it.
type Table struct {
	whole dict.Dict   // the only subtable if parts is nil
	parts []dict.Dict // the slice never changes, so For needs no lock
	bits  uint8       // len(parts) is 1<<bits
	sum   tally       // totals over all subtables
	most  int         // high-water mark of records in any one subtable
}

// tally holds record counts, summed over several Dicts.
type tally struct{ records, expires, timed int }

func (t *tally) add(d *dict.Dict, sign int) {
	t.records += sign * d.Len()
	t.expires += sign * d.Expires()
	t.timed += sign * d.Timed()
}

// Undivided returns a table with one subtable, dict.New(shift).
func Undivided(shift uint8) Table { return Table{whole: dict.New(shift)} }

// Divided returns a table in which the upper bits of the spare bits choose the subtable.
func Divided(bits uint8) Table { return Table{parts: make([]dict.Dict, 1<<bits), bits: bits} }

// For returns the subtable of a hash. Records enter and leave it only through t.
func (t *Table) For(hash uint64) *dict.Dict {
	if t.parts == nil {
		return &t.whole
	}
	return &t.parts[hash%(1<<dict.SpareBits)<<(t.bits&63)>>dict.SpareBits]
}

// Len is the number of records.
func (t *Table) Len() int { return t.sum.records }

// Expires is the number of records that have an expiry.
func (t *Table) Expires() int { return t.sum.expires }

// Timed is the number of records of KindTimed.
func (t *Table) Timed() int { return t.sum.timed }

// Unused reports whether the table owns no block.
func (t *Table) Unused(h *offheap.Heap) bool { return t.Len() == 0 && t.whole.TableBytes(h) == 0 }

// HeaderBytes is the memory that the subtables of a divided table take while they are empty.
func (t *Table) HeaderBytes() int { return len(t.parts) * int(unsafe.Sizeof(t.whole)) }

// Insert adds record r to subtable d.
func (t *Table) Insert(d *dict.Dict, h *offheap.Heap, hash uint64, r offheap.Ref) {
	t.sum.add(d, -1)
	d.Insert(h, hash, r)
	t.sum.add(d, 1)
	t.most = max(t.most, d.Len())
}

// Delete takes the record at p out of subtable d.
func (t *Table) Delete(d *dict.Dict, h *offheap.Heap, p *dict.Pos) {
	t.sum.add(d, -1)
	d.Delete(h, p)
	t.sum.add(d, 1)
}

// SetExpiry tells subtable d that the record at p now expires at ms, or never if ms < 0. had says whether it had an
// expiry before.
func (t *Table) SetExpiry(d *dict.Dict, h *offheap.Heap, p *dict.Pos, had bool, ms clock.UnixMilli) {
	t.sum.add(d, -1)
	d.SetExpiry(h, p, had, ms)
	t.sum.add(d, 1)
}

// SetTimed tells subtable d that a record has changed to or from dict.KindTimed.
func (t *Table) SetTimed(d *dict.Dict, timed bool) {
	t.sum.add(d, -1)
	d.SetTimed(timed)
	t.sum.add(d, 1)
}

// Reserve makes room for n records, unless the table is divided: they could go anywhere.
func (t *Table) Reserve(h *offheap.Heap, n int) {
	if t.parts == nil {
		t.whole.Reserve(h, n)
	}
}

// all returns the subtables.
func (t *Table) all() []dict.Dict {
	if t.parts == nil {
		return unsafe.Slice(&t.whole, 1)
	}
	return t.parts
}

// step calls f for the first non-empty subtable from position pos on. It skips subtables that want rejects, unless want
// is nil or pos lies in their middle. f takes and returns a position within the subtable. step returns the position to
// resume from, or 0 at the end.
func (t *Table) step(pos uint64, want func(part int) bool, f func(d *dict.Dict, pos uint64) uint64) uint64 {
	if t.parts == nil {
		return f(&t.whole, pos)
	}
	i, within := pos>>(64-t.bits), pos<<t.bits
	for ; t.Len() > 0 && i < uint64(len(t.parts)); i, within = i+1, 0 {
		if t.parts[i].Len() == 0 || within == 0 && want != nil && !want(int(i)) {
			continue
		}
		within = f(&t.parts[i], within)
		if within == 0 {
			i++
		}
		return i<<(64-t.bits) | within>>t.bits
	}
	return 0
}

// Scan appends the records of the next bucket from position pos on.
func (t *Table) Scan(h *offheap.Heap, pos uint64, dst []offheap.Ref) ([]offheap.Ref, uint64) {
	return t.ScanSome(h, pos, nil, dst)
}

// ScanSome appends the records of the next bucket from position pos on, skipping subtables that want rejects. A nil
// want accepts all.
func (t *Table) ScanSome(
	h *offheap.Heap, pos uint64, want func(part int) bool, dst []offheap.Ref,
) ([]offheap.Ref, uint64) {
	pos = t.step(pos, want, func(d *dict.Dict, pos uint64) uint64 {
		dst, pos = d.Scan(h, pos, dst)
		return pos
	})
	return dst, pos
}

// Drain takes out the records of the next bucket from position pos on.
func (t *Table) Drain(h *offheap.Heap, pos uint64, dst []offheap.Ref) ([]offheap.Ref, uint64) {
	pos = t.step(pos, nil, func(d *dict.Dict, pos uint64) uint64 {
		t.sum.add(d, -1)
		dst, pos = d.Drain(h, pos, dst)
		t.sum.add(d, 1)
		return pos
	})
	return dst, pos
}

// Expired appends the expired records of one segment, so they are all of one subtable.
func (t *Table) Expired(
	h *offheap.Heap, pos uint64, now clock.UnixMilli, due func(dict.Rec) clock.UnixMilli, dst []offheap.Ref,
) ([]offheap.Ref, uint64) {
	if t.Expires()+t.Timed() == 0 {
		return dst, 0
	}
	pos = t.step(pos, func(part int) bool { return t.parts[part].Earliest(h) <= now },
		func(d *dict.Dict, pos uint64) uint64 {
			dst, pos = d.Expired(h, pos, now, due, dst)
			return pos
		})
	return dst, pos
}

// Defrag lets m relocate the blocks of one subtable, from position pos on.
func (t *Table) Defrag(m *offheap.Mover, pos uint64, move func(offheap.Ref) offheap.Ref) uint64 {
	return t.step(pos, nil, func(d *dict.Dict, pos uint64) uint64 { return d.Defrag(m, pos, move) })
}

// weight is the number of records, or of those with an expiry.
func weight(d *dict.Dict, volatile bool) int {
	if volatile {
		return d.Expires()
	}
	return d.Len()
}

// Count returns the number of records in the subtables that want accepts; nil accepts all.
// With volatile it counts only those that have an expiry.
func (t *Table) Count(volatile bool, want func(part int) bool) int {
	n := t.Len()
	if volatile {
		n = t.Expires()
	}
	for i := 0; want != nil && i < len(t.parts); i++ {
		if !want(i) {
			n -= weight(&t.parts[i], volatile)
		}
	}
	return n
}

// Pick returns the subtable of a random one of the records that Count counts, or nil.
func (t *Table) Pick(src *rng.Source, volatile bool, want func(part int) bool) *dict.Dict {
	parts, total := t.all(), t.Count(volatile, want)
	if total == 0 {
		return nil
	}
	// Rejection sampling needs only a few tries if the subtables are of similar size. Otherwise it gives up after
	// about the time that the search below takes. Both choose with the same probabilities.
	for range len(parts) / 16 {
		i := int(src.Uint64n(uint64(len(parts))))
		accepted := int(src.Uint64n(uint64(t.most))) < weight(&parts[i], volatile)
		if accepted && (want == nil || want(i)) {
			return &parts[i]
		}
	}
	for i, n := 0, int(src.Uint64n(uint64(total))); ; i++ {
		switch w := weight(&parts[i], volatile); {
		case want != nil && !want(i):
		case n < w:
			return &parts[i]
		default:
			n -= w
		}
	}
}

// Clear frees the table's own blocks and leaves it empty. Records are not freed.
func (t *Table) Clear(h *offheap.Heap) {
	for i := range t.all() {
		d := &t.all()[i]
		t.sum.add(d, -1)
		d.Clear(h)
	}
}

// AddStats adds the shape of all subtables to s.
func (t *Table) AddStats(h *offheap.Heap, s *dict.Stats) {
	for _, d := range t.all() {
		x := d.Stats(h)
		s.Segments += x.Segments
		s.Buckets += x.Buckets
		s.Children += x.Children
		s.LongestChain = max(s.LongestChain, x.LongestChain)
	}
}

// Check walks the table and reports the first broken invariant.
func (t *Table) Check(h *offheap.Heap) error {
	var sum tally
	for i, d := range t.all() {
		if err := d.Check(h); err != nil {
			return fmt.Errorf("subtable %d: %w", i, err)
		}
		sum.add(&d, 1)
	}
	if sum != t.sum {
		return fmt.Errorf("the subtables hold %+v, the table counts %+v", sum, t.sum)
	}
	return nil
}
