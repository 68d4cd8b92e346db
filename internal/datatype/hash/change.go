package hash

import (
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
)

// Outcome is what setting a field did.
type Outcome uint8

// Outcomes.
const (
	Added   Outcome = iota
	Updated         // the field existed
	Revived         // the field existed, but had expired
)

// fits reports whether fields and values may go into a listpack together.
func fits(l *value.Limits, pairs [][]byte) bool {
	if len(pairs)/2 > l.HashEntries {
		return false
	}
	for _, b := range pairs {
		if len(b) > l.HashValue {
			return false
		}
	}
	return true
}

// Prepare converts h to a table if the field-value pairs about to be set would by themselves exceed the listpack
// limits.
func (h *Hash) Prepare(l *value.Limits, pairs [][]byte) {
	if h.packed() && !fits(l, pairs) {
		h.convert()
	}
}

// Fill sets the field-value pairs in a hash from NewFor, if that is quicker than a Set for each. It reports whether it
// has done so. Len then tells how many fields are different.
func (h *Hash) Fill(l *value.Limits, pairs [][]byte) bool {
	if !h.packed() {
		d := h.table().Dict()
		d.Reserve(h.Heap, len(pairs)/2)
		for pair := range slices.Chunk(pairs, 2) {
			h.Set(l, pair[0], pair[1], NoExpiry)
		}
		d.Fit(h.Heap, len(pairs)/2)
		return true
	}
	block := value.Pack(h.Heap, h.Word)
	if !listpack.WorthIndexing(len(pairs), len(pairs)/2) || !listpack.SafeToAdd(block, len(block)) {
		return false
	}
	w := listpack.Write(block)
	for _, b := range pairs {
		w.Text(b)
	}
	if listpack.Repeats(w.Close(), 1) {
		listpack.AppendEmpty(block[:0])
		return false
	}
	return true
}

// Set gives a field a value and an expiry: a time, NoExpiry or
// KeepExpiry. Neither field nor b may be a view of this very hash.
func (h *Hash) Set(l *value.Limits, field, b []byte, expiry clock.UnixMilli) Outcome {
	if h.packed() {
		lp := h.pack()
		isShort := len(field) <= l.HashValue && len(b) <= l.HashValue
		if expiry < 0 && isShort && listpack.SafeToAdd(lp, len(field)+len(b)) {
			return h.setPacked(l, lp, field, b)
		}
		h.convert()
	}
	var p dict.Pos
	t, hash, out := h.table(), dict.Hash(field), Added
	if t.Dict().Find(h.Heap, hash, field, &p) {
		out = Updated
		if rec := dict.At(h.Heap, p.Ref()); h.dead(rec) {
			out = Revived
		} else if expiry == KeepExpiry {
			expiry = expiryOf(rec)
		}
	}
	if expiry == KeepExpiry {
		expiry = NoExpiry
	}
	if out == Added {
		t.insert(hash, field, b, expiry)
	} else {
		t.put(&p, field, b, expiry)
	}
	if expiry >= 0 || h.Timed() {
		h.updateKind()
	}
	return out
}

// setPacked sets field to b in lp, the hash's listpack. Both must be within the listpack's length limits.
func (h *Hash) setPacked(l *value.Limits, lp, field, b []byte) Outcome {
	used := len(lp)
	if p := h.findPacked(lp, field); p != listpack.End {
		p = listpack.Skip(lp, p, 1)
		if !listpack.Overwrite(lp, p, b) {
			h.replace(lp, p, listpack.ItemOf(b))
		}
		return Updated
	}
	head, it := listpack.ItemOf(field), listpack.ItemOf(b)
	h.Word, lp = value.GrowPack(h.Heap, h.Word, used, used+head.Size()+it.Size())
	lp = listpack.InsertPair(lp, listpack.End, &head, &it)
	if listpack.Len(lp)/2 > l.HashEntries {
		h.convert()
	}
	return Added
}

// replace overwrites the entry at p in lp, the hash's listpack, with a new item.
func (h *Hash) replace(lp []byte, p listpack.Pos, it listpack.Item) {
	used := len(lp)
	end := used - 1
	if next := listpack.Next(lp, p); next != listpack.End {
		end = int(next)
	}
	size := used - (end - int(p)) + it.Size()
	if size == used {
		listpack.ReplaceItem(lp, p, it)
		return
	}
	h.Word, lp = value.GrowPack(h.Heap, h.Word, used, size)
	lp = listpack.ReplaceItem(lp, p, it)
	if size < used {
		h.Word = value.PutPack(h.Heap, h.Word, lp)
	}
}

// textRoom is a buffer for formatting an integer.
type textRoom [num.MaxIntLen]byte

// text is the text of v, in room if v is an integer.
func text(v Value, room *textRoom) []byte {
	if v.IsInt {
		return num.AppendInt(room[:0], v.Int)
	}
	return v.Bytes()
}

// convert converts h from a listpack to a table.
func (h *Hash) convert() {
	next := newTable(h.Heap)
	t := next.table()
	t.Dict().Reserve(h.Heap, h.Len())
	h.Each(func(field, v Value) bool {
		var rooms [2]textRoom
		b := text(field, &rooms[0])
		t.insert(dict.Hash(b), b, text(v, &rooms[1]), NoExpiry)
		return true
	})
	value.FreePack(h.Heap, h.Word)
	h.Kind, h.Word = next.Kind, next.Word
}
