package keyspace

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/base/num"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// maxIntText is the longest text of an integer.
const maxIntText = 20

// Strings stores and edits the strings of a Txn's keys. An expiry is a time, NoExpiry or KeepTTL.
type Strings struct{ t *Txn }

// Strings returns t's view for storing and editing strings.
func (t *Txn) Strings() Strings { return Strings{t} }

// Set stores the string b under k, as an integer if it is the text of one. It
// reports whether the key is new.
func (s Strings) Set(k Key, b []byte, expiry clock.UnixMilli) (added bool) {
	if len(b) <= maxIntText {
		if n, ok := num.ParseInt(b); ok {
			return s.SetInt(k, n, expiry)
		}
	}
	return s.SetText(k, b, expiry)
}

// SetInt stores the string that is the decimal text of n under k. It reports
// whether the key is new.
func (s Strings) SetInt(k Key, n int64, expiry clock.UnixMilli) (added bool) {
	t := s.t
	var l location
	found := t.find(k, &l)
	v := l.put(t, k, found, dict.Shape{Kind: dict.IntKind(n), Expiry: expiry})
	dict.PutInt(v, n)
	return !found
}

// NewInt stores the integer n under k, without an expiry. The caller must have just looked k up and found it absent.
func (s Strings) NewInt(k Key, n int64) {
	t := s.t
	var l location
	l.part, l.tb = t.locate(k)
	l.d = l.tb.d.For(k.Hash)
	dict.PutInt(l.put(t, k, false, dict.Shape{Kind: dict.IntKind(n), Expiry: NoExpiry}), n)
}

// OverwriteInt overwrites o, the value of k, with n, if o is an integer of the same storage kind. It reports whether it
// did. n is the new value, not an increment.
func (s Strings) OverwriteInt(k Key, o value.Object, n int64) bool {
	t := s.t
	if !o.Rec.IsInt() || dict.IntKind(n) != o.Rec.Kind() {
		return false
	}
	part, tb := t.locate(k)
	part.preserve(tb, o) // a string has no tags and is in no index, so only a snapshot can need it
	dict.PutInt(o.Rec.Value(), n)
	part.changed(t, k)
	return true
}

// SetText is like Set, but never stores b as an integer.
func (s Strings) SetText(k Key, b []byte, expiry clock.UnixMilli) (added bool) {
	t := s.t
	var l location
	found := t.find(k, &l)
	if len(b) > value.MaxInline {
		r := t.Heap(k).Clone(b)
		value.PutBlob(l.put(t, k, found, dict.Shape{Kind: dict.KindBlob, Expiry: expiry}), r, len(b))
		return !found
	}
	copy(l.put(t, k, found, dict.Shape{Kind: dict.KindRaw, Len: len(b), Expiry: expiry}), b)
	return !found
}

// Edit makes k hold a string of n bytes that the caller may change: the bytes of the
// old string as far as they go, then zeros. The view is valid until the next operation.
// The key must be absent or hold a string.
func (s Strings) Edit(k Key, n int) []byte {
	t := s.t
	var l location
	if !t.find(k, &l) {
		return l.fillEditable(l.put(t, k, false, editable(n, NoExpiry)), nil, n, n)
	}
	o := l.object()
	invariant.Assert(o.IsString(), "editing another type as a string")
	l.part.preserve(l.tb, o) // before the value expands or is recalled, so that the snapshot gets the small form
	l.recall(t, k)
	o = l.object()
	t.expandToEdit(k, o)
	if t.decoded.strained && n > 2*o.StringLen() { // or each APPEND would compress the whole string
		t.noteStored(k)
	}
	l.part.changed(t, k)
	switch {
	case o.Rec.Kind() == dict.KindBlob:
		return editBlob(&l, o, n)
	case o.Rec.Kind() == dict.KindLoose && len(o.Rec.Value()) == n:
		t.access.Touch(o.Rec, eviction.Write)
		return o.Rec.Value()
	}
	t.buf = o.AppendString(t.buf[:0])
	// A string that is appended to usually keeps growing, so give it spare capacity.
	return l.fillEditable(l.reshape(t, k.B, editable(n, expiryOf(o.Rec))), t.buf, n, grownSize(n))
}

// EditCost returns about how many bytes Strings.Edit allocates to make the string o, if it exists, n bytes long.
func EditCost(o value.Object, exists bool, n int) int {
	if exists && o.Rec.Kind() == dict.KindBlob && !o.Rec.HasStub() {
		block, old := o.Blob()
		switch {
		case n > o.Heap.Size(block):
			return o.Heap.MoveCost(block, old, grownSize(n))
		case o.Heap.Pinned(block):
			return old
		}
		return 0
	}
	return grownSize(n)
}

// editable is the shape of a string of n bytes that can be changed in place.
func editable(n int, expiry clock.UnixMilli) dict.Shape {
	if n > value.MaxInline {
		return dict.Shape{Kind: dict.KindBlob, Expiry: expiry}
	}
	return dict.Shape{Kind: dict.KindLoose, Len: n, Expiry: expiry}
}

// fillEditable initializes v, the value bytes of a record whose shape came from editable. It returns the string of n
// bytes: old, followed by zeros. A string stored outside the record gets the given capacity.
func (l *location) fillEditable(v, old []byte, n, capacity int) []byte {
	if n > value.MaxInline {
		r := l.part.heap.AllocString(capacity)
		value.PutBlob(v, r, n)
		v = l.part.heap.Space().Bytes(r, n)
	}
	clear(v[copy(v, old):])
	return v
}

// grownSize is the capacity that a growing string of n bytes gets. As in Valkey it doubles, but by
// at most a megabyte.
func grownSize(n int) int { return n + min(n, 1<<20) }

func editBlob(l *location, o value.Object, n int) []byte {
	h := l.part.heap
	r, old := o.Blob()
	if n > h.Size(r) {
		r = h.MoveString(r, old, grownSize(n))
	} else {
		r = h.Writable(r, old) // a copy, if a reply or a snapshot has pinned the block
	}
	value.PutBlob(o.Rec.Value(), r, n)
	v := h.Space().Bytes(r, n)
	if n > old {
		clear(v[old:])
	}
	return v
}

// SetBlock makes k hold the first n bytes of block r of Heap(k). The keyspace takes over the block.
// SetBlock reports whether the key is new.
func (s Strings) SetBlock(k Key, r offheap.Ref, n int, expiry clock.UnixMilli) (added bool) {
	t := s.t
	var l location
	found := t.find(k, &l)
	v := l.put(t, k, found, editable(n, expiry))
	if n > value.MaxInline {
		value.PutBlob(v, r, n)
	} else {
		copy(v, t.ks.space.Bytes(r, n))
		l.part.heap.Free(r, offheap.Values)
	}
	return !found
}
