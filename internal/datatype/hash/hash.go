// Package hash implements the hash type: its encodings and their conversions, field
// expiry, and copying, saving, loading and digests.
//
//	kind           word of the record             fields
//	KindHashPack   block of a listpack            short, few, none expires
//	KindHash       root block ─► table of records any, none expires
//	KindHashTimed  the same                       some expire
//
//	root: | header of a dict.Dict, 32 bytes | bytes of the records u64 | due i64 |
//
// In a table, each field is a record (dict.Rec) that holds its name, value and expiry.
// A value longer than value.MaxInline gets its own block.
//
// A listpack becomes a table when it exceeds value.Limits or a field gets an expiry.
// Removing fields never converts it back. OBJECT ENCODING shows the conversion, so it
// must happen at the same point as in Valkey.
//
// An expired field is dead: lookups do not find it, but Len counts it until Expire
// removes it or Set overwrites it.
//
// Invariants: (1) a stored hash has at least one field, dead or alive; (2) fields are
// unique; (3) the kind is KindHashTimed exactly when some field has an expiry; (4) due
// is no later than any field's expiry; (5) the root's byte count is the size of the
// blocks of all records and long values.
package hash

import (
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Expiries other than a time.
const (
	NoExpiry   clock.UnixMilli = -1
	KeepExpiry clock.UnixMilli = -2 // keep the field's current expiry
)

// Hash is a handle to a hash value. Any method that modifies fields may change Kind and Word, and the caller must then
// write them back to the key's record. A newly created hash must be stored or freed.
type Hash struct {
	Heap *offheap.Heap
	Kind dict.Kind
	Word uint64
	now  clock.UnixMilli // fields with an earlier expiry are hidden

	recent listpack.Pos // the field that findPacked has found last, or 0
}

// Value is a field or its value: a text or, in a listpack, an integer that stands for
// its text. A text is a view that is valid until the hash's next change.
type Value = listpack.Entry

// Is reports whether o is a hash.
func Is(o value.Object) bool {
	k := o.Rec.Kind()
	return k == value.KindHashPack || k == value.KindHash || k == value.KindHashTimed
}

// Of is the hash that o holds, which must be one, as it is at the time now (Unix
// milliseconds).
func Of(o value.Object, now clock.UnixMilli) Hash {
	return Hash{Heap: o.Heap, Kind: o.Rec.Kind(), Word: o.Rec.Word(), now: now}
}

// whole returns the hash of o, including its expired fields.
func whole(o value.Object) Hash { return Of(o, 0) }

// New returns an empty hash. The caller must free it if it stays empty.
func New(h *offheap.Heap) Hash {
	var room [listpack.EmptySize]byte
	return Hash{Heap: h, Kind: value.KindHashPack, Word: value.PutPack(h, 0, listpack.AppendEmpty(room[:0]))}
}

// newTable returns an empty hash in the table encoding.
func newTable(h *offheap.Heap) Hash {
	return Hash{Heap: h, Kind: value.KindHash, Word: uint64(newRoot(h).Ref)}
}

// NewFor returns an empty hash with the right encoding for the given field-value pairs. A listpack gets the capacity
// for them.
func NewFor(h *offheap.Heap, l *value.Limits, pairs [][]byte) Hash {
	if !fits(l, pairs) {
		return newTable(h)
	}
	size := listpack.EmptySize
	for _, b := range pairs {
		size += listpack.Size(b)
	}
	r := h.Alloc(size, offheap.Values)
	listpack.AppendEmpty(h.Space().Bytes(r, size)[:0])
	return Hash{Heap: h, Kind: value.KindHashPack, Word: uint64(r)}
}

// pack is the bytes of a listpack.
func (h *Hash) pack() []byte {
	s, r := h.Heap.Space(), offheap.Ref(h.Word)
	return s.Bytes(r, listpack.Bytes(s.Bytes(r, listpack.EmptySize)))
}

// Listpack returns the fields and values of a small hash, alternating, or nil for a
// table. The view dies with the hash's next change.
func (h *Hash) Listpack() []byte {
	if !h.packed() {
		return nil
	}
	return h.pack()
}

func (h *Hash) packed() bool { return h.Kind == value.KindHashPack }

func (h *Hash) table() table { return tableAt(h.Heap, h.Word) }

// Timed reports whether a field has an expiry.
func (h *Hash) Timed() bool { return h.Kind == value.KindHashTimed }

// Len is the number of fields, including expired ones that are still stored. It costs O(1).
func (h *Hash) Len() int {
	if h.packed() {
		return listpack.Len(h.pack()) / 2
	}
	return h.table().Dict().Len()
}

// TextSize returns an upper bound on the total bytes of a table's fields and values. It is 0 for a listpack.
func (h *Hash) TextSize() int {
	if h.packed() {
		return 0
	}
	return h.table().Bytes()
}

// findPacked returns the position of a field in lp, the hash's listpack, or End.
//
// Programs mostly name the fields of a record in the same order each time. So the field after the one that was found
// last is tried first, and a command for n fields then takes n steps instead of n²/2.
func (h *Hash) findPacked(lp, field []byte) listpack.Pos {
	if h.recent > 0 {
		next := listpack.Next(lp, listpack.Next(lp, h.recent))
		if next != listpack.End && listpack.Equal(listpack.Get(lp, next), field) {
			h.recent = next
			return next
		}
	}
	p := listpack.Find(lp, listpack.First(lp), field, 1)
	if p != listpack.End {
		h.recent = p
	}
	return p
}

// find looks for a field of a table.
func (h *Hash) find(field []byte, p *dict.Pos) bool {
	d := h.table().Dict()
	return d.Find(h.Heap, dict.Hash(field), field, p) && !h.dead(dict.At(h.Heap, p.Ref()))
}

func (h *Hash) dead(rec dict.Rec) bool { return rec.HasExpiry() && rec.Expiry() < h.now }

// Get is the value of a field.
func (h *Hash) Get(field []byte) (v Value, ok bool) {
	if h.packed() {
		lp := h.pack()
		p := h.findPacked(lp, field)
		if p == listpack.End {
			return v, false
		}
		return listpack.Get(lp, listpack.Next(lp, p)), true
	}
	var p dict.Pos
	if !h.find(field, &p) {
		return v, false
	}
	return valueOf(h.Heap, dict.At(h.Heap, p.Ref())), true
}

// Has reports whether a field exists.
func (h *Hash) Has(field []byte) bool {
	if h.packed() {
		return h.findPacked(h.pack(), field) != listpack.End
	}
	var p dict.Pos
	return h.find(field, &p)
}

// Remove takes a field out and reports whether it was there. The hash may be empty
// then.
func (h *Hash) Remove(field []byte) bool {
	if h.packed() {
		lp := h.pack()
		p := h.findPacked(lp, field)
		if p == listpack.End {
			return false
		}
		lp, _ = listpack.DeleteRange(lp, p, 2)
		h.Word, h.recent = value.PutPack(h.Heap, h.Word, lp), 0
		return true
	}
	var p dict.Pos
	if !h.find(field, &p) {
		return false
	}
	h.table().remove(&p)
	h.updateKind()
	return true
}

// RemoveAll takes the fields out, and appends those that were there to gone. The hash may be empty then.
func (h *Hash) RemoveAll(gone, fields [][]byte) [][]byte {
	if h.packed() && listpack.WorthIndexing(h.Len(), len(fields)) {
		before := len(gone)
		lp := listpack.DeleteEach(h.pack(), 1, fields, func(field []byte) { gone = append(gone, field) })
		if len(gone) > before { // or the caller would not expect the block to move
			h.Word, h.recent = value.PutPack(h.Heap, h.Word, lp), 0
		}
		return gone
	}
	for _, field := range fields {
		if h.Remove(field) {
			gone = append(gone, field)
		}
	}
	return gone
}

// Discard is like Remove, but also removes a field that has expired.
func (h *Hash) Discard(field []byte) bool {
	all := *h
	all.now = 0
	removed := all.Remove(field)
	all.now = h.now
	*h = all
	return removed
}

// updateKind sets a table's Kind to KindHashTimed if any field has an expiry, and otherwise to KindHash.
func (h *Hash) updateKind() {
	h.Kind = value.KindHash
	if h.table().Dict().Expires() > 0 {
		h.Kind = value.KindHashTimed
	}
}

// Each calls visit for every unexpired field until it returns false. visit must not change the hash. A listpack yields
// its fields in insertion order, a table in no particular order.
func (h *Hash) Each(visit func(field, v Value) bool) {
	if !h.packed() {
		h.table().Each(func(r offheap.Ref) bool {
			rec := dict.At(h.Heap, r)
			return h.dead(rec) || visit(listpack.TextEntry(rec.Key()), valueOf(h.Heap, rec))
		})
		return
	}
	eachPacked(h.pack(), visit)
}

func eachPacked(lp []byte, visit func(field, v Value) bool) {
	for p := listpack.First(lp); p != listpack.End; {
		var field, v Value
		field, p = listpack.GetNext(lp, p)
		v, p = listpack.GetNext(lp, p)
		if !visit(field, v) {
			return
		}
	}
}

// Free gives the hash's memory back.
func (h *Hash) Free() {
	value.Discard(h.Heap, h.Kind, h.Word)
	h.Word = 0
}

// Step is what one step of a scan found.
type Step struct {
	Next uint64 // the next cursor, or 0 at the end
	hash *Hash
	refs []offheap.Ref
}

// Scan runs one HSCAN step from cursor, and finds at least count fields if that many remain. A listpack is returned
// whole. refs is scratch space. The result is valid until the hash's next change.
func (h *Hash) Scan(cursor uint64, count int, refs []offheap.Ref) Step {
	if h.packed() {
		return Step{hash: h}
	}
	const lastBucket = 32 // a step ends with a whole bucket
	refs = slices.Grow(refs, min(count, h.Len())+lastBucket)
	refs, next := h.table().Dict().ScanFrom(h.Heap, cursor, count, refs)
	return Step{Next: next, hash: h, refs: refs}
}

// Each calls visit for every unexpired field of the step until it returns false.
func (s *Step) Each(visit func(field, v Value) bool) {
	h := s.hash
	if h.packed() {
		h.Each(visit)
		return
	}
	const ahead = 32 // records whose cache misses overlap
	for i, r := range s.refs {
		if i%ahead == 0 {
			h.table().Prefetch(s.refs[i:min(i+ahead, len(s.refs))])
		}
		rec := dict.At(h.Heap, r)
		if !h.dead(rec) && !visit(listpack.TextEntry(rec.Key()), valueOf(h.Heap, rec)) {
			return
		}
	}
}
