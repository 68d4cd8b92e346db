package hash

import (
	"encoding/binary"
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// table is the encoding of large hashes and of hashes with field expiry. Its root also stores due, a time before which
// no field expires.
type table struct{ dict.Root }

// never is the due of a table without expiries.
const never = math.MaxInt64

func newRoot(h *offheap.Heap) table {
	t := table{dict.NewRoot(h, 8)}
	t.setDue(never)
	return t
}

func tableAt(h *offheap.Heap, word uint64) table {
	return table{dict.Root{Heap: h, Ref: offheap.Ref(word)}}
}

func (t table) dueWord() []byte { return t.Heap.Space().Bytes(t.Ref, dict.RootSize+8)[dict.RootSize:] }

func (t table) due() clock.UnixMilli { return clock.UnixMilli(binary.LittleEndian.Uint64(t.dueWord())) }

func (t table) setDue(ms clock.UnixMilli) { binary.LittleEndian.PutUint64(t.dueWord(), uint64(ms)) }

// valueOf is the value in a record of a table.
func valueOf(h *offheap.Heap, rec dict.Rec) Value {
	return listpack.TextEntry(value.Object{Heap: h, Rec: rec}.Bytes())
}

func expiryOf(rec dict.Rec) clock.UnixMilli {
	if rec.HasExpiry() {
		return rec.Expiry()
	}
	return NoExpiry
}

// shape returns the record layout for a value of n bytes.
func shape(n int, expiry clock.UnixMilli) dict.Shape {
	if n > value.MaxInline {
		return dict.Shape{Kind: dict.KindBlob, Expiry: expiry}
	}
	return dict.Shape{Kind: dict.KindRaw, Len: n, Expiry: expiry}
}

// fill stores b in v, the value part of a record: inline if b is short, and otherwise as a reference to a new block.
func (t table) fill(v, b []byte) {
	if len(b) <= value.MaxInline {
		copy(v, b)
		return
	}
	r := t.Heap.CloneElement(b)
	value.PutBlob(v, r, len(b))
	t.AddBytes(t.Heap.Size(r))
}

// drop frees what a record holds outside itself.
func (t table) drop(rec dict.Rec) {
	if rec.Kind() == dict.KindBlob {
		r, _ := value.Object{Heap: t.Heap, Rec: rec}.Blob()
		t.AddBytes(-t.Heap.Size(r))
		t.Heap.Free(r, offheap.Values)
	}
}

// record makes a record that is not in the table yet, and counts its bytes.
func (t table) record(field, b []byte, expiry clock.UnixMilli) offheap.Ref {
	r, v := dict.NewRecord(t.Heap, offheap.Values, shape(len(b), expiry), field)
	t.fill(v, b)
	t.AddBytes(offheap.RoundUp(dict.At(t.Heap, r).Size()))
	return r
}

// insert adds a field that is not there. hash is its dict.Hash.
func (t table) insert(hash uint64, field, b []byte, expiry clock.UnixMilli) {
	t.Dict().Insert(t.Heap, hash, t.record(field, b, expiry))
	t.lowerDue(expiry)
}

// lowerDue lowers the table's due time if a field's new expiry is earlier.
func (t table) lowerDue(expiry clock.UnixMilli) {
	if expiry >= 0 && expiry < t.due() {
		t.setDue(expiry)
	}
}

// put changes value and expiry of the field at p. Neither field nor b may lie in
// its record.
func (t table) put(p *dict.Pos, field, b []byte, expiry clock.UnixMilli) {
	old := p.Ref()
	t.Dict().BeforeChange(t.Heap, old)
	rec := dict.At(t.Heap, old)
	had := rec.HasExpiry()
	if rec.Kind() == dict.KindRaw && len(rec.Value()) == len(b) && had == (expiry >= 0) {
		copy(rec.Value(), b)
		t.recordExpiry(p, had, expiry)
		return
	}
	s := shape(len(b), expiry)
	before, after := offheap.RoundUp(rec.Size()), offheap.RoundUp(s.Size(len(field)))
	t.drop(rec)
	r := old
	if before != after {
		r = t.Heap.Alloc(after, offheap.Values)
	}
	t.fill(s.Write(t.Heap.Ptr(r), field), b)
	t.Dict().Renew(t.Heap, p, r)
	if r != old {
		t.Heap.Free(old, offheap.Values)
		t.AddBytes(-before)
		t.AddBytes(after)
	}
	t.recordExpiry(p, had, expiry)
}

// recordExpiry sets the expiry of the record at p, which must already have the right layout, and updates the table's
// expiry bookkeeping. had says whether the field had an expiry before.
func (t table) recordExpiry(p *dict.Pos, had bool, expiry clock.UnixMilli) {
	if !had && expiry < 0 {
		return
	}
	if expiry >= 0 {
		dict.At(t.Heap, p.Ref()).SetExpiry(expiry)
	}
	t.Dict().SetExpiry(t.Heap, p, had, expiry)
	t.lowerDue(expiry)
}

// setExpiry changes the expiry of the field at p.
func (t table) setExpiry(p *dict.Pos, expiry clock.UnixMilli) {
	old := p.Ref()
	t.Dict().BeforeChange(t.Heap, old)
	rec := dict.At(t.Heap, old)
	had := rec.HasExpiry()
	if had != (expiry >= 0) {
		v := rec.Value()
		shape := dict.Shape{Kind: rec.Kind(), Len: len(v), Expiry: expiry}
		r, to := dict.NewRecord(t.Heap, offheap.Values, shape, rec.Key())
		copy(to, v)
		t.AddBytes(offheap.RoundUp(dict.At(t.Heap, r).Size()) - offheap.RoundUp(rec.Size()))
		t.Dict().Renew(t.Heap, p, r)
		t.Heap.Free(old, offheap.Values)
	}
	t.recordExpiry(p, had, expiry)
}

// remove takes the field at p out.
func (t table) remove(p *dict.Pos) {
	r := p.Ref()
	t.Dict().BeforeChange(t.Heap, r)
	rec := dict.At(t.Heap, r)
	t.drop(rec)
	t.AddBytes(-offheap.RoundUp(rec.Size()))
	t.Dict().Delete(t.Heap, p)
	t.Heap.Free(r, offheap.Values)
}

// copyTo copies all fields of t into an empty table.
func (t table) copyTo(to table) {
	t.CopyTo(to.Root, func(copied dict.Rec) {
		if copied.Kind() == dict.KindBlob {
			to.fill(copied.Value(), valueOf(t.Heap, copied).Bytes())
		}
	})
	to.setDue(t.due())
}

// freeSome frees about n fields, and the root after the last one. After the first call, only freeSome may be used on
// the table.
func (t table) freeSome(n int) (done bool) {
	return t.FreeSome(n, func(r offheap.Ref) {
		if rec := dict.At(t.Heap, r); rec.Kind() == dict.KindBlob {
			blob, _ := value.Object{Heap: t.Heap, Rec: rec}.Blob()
			t.Heap.Free(blob, offheap.Values)
		}
	})
}
