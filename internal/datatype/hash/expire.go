package hash

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Expiry is when a field expires, or NoExpiry; ok is false
// if it isn't there.
func (h *Hash) Expiry(field []byte) (ms clock.UnixMilli, ok bool) {
	if h.packed() {
		return NoExpiry, h.Has(field)
	}
	var p dict.Pos
	if !h.find(field, &p) {
		return NoExpiry, false
	}
	return expiryOf(dict.At(h.Heap, p.Ref())), true
}

// IsDead reports whether a field has expired but was not taken out yet.
func (h *Hash) IsDead(field []byte) bool {
	var p dict.Pos
	mayHaveDead := h.Timed() && h.Due() < h.now
	return mayHaveDead && h.table().Dict().Find(h.Heap, dict.Hash(field), field, &p) && h.dead(dict.At(h.Heap, p.Ref()))
}

// SetExpiryIf makes a field expire at ms, or never if ms is NoExpiry, provided that allows accepts its present expiry.
// It reports whether the field exists, and whether allows has accepted.
func (h *Hash) SetExpiryIf(field []byte, ms clock.UnixMilli, allows func(old clock.UnixMilli) bool) (exists, set bool) {
	if h.packed() {
		exists = h.Has(field)
		set = exists && allows(NoExpiry)
		if !set || ms == NoExpiry {
			return exists, set
		}
		h.convert()
	}
	var p dict.Pos
	exists = h.find(field, &p)
	set = exists && allows(expiryOf(dict.At(h.Heap, p.Ref())))
	if set {
		h.table().setExpiry(&p, ms)
		h.updateKind()
	}
	return exists, set
}

// Due is a time before which no field expires.
func (h *Hash) Due() clock.UnixMilli {
	if h.packed() {
		return never
	}
	return h.table().due()
}

// due returns a time before which no field of o expires.
func due(o value.Object) clock.UnixMilli {
	h := whole(o)
	return h.Due()
}

// expire removes up to n expired fields of o and calls gone for each. It returns the hash's new kind and length.
func expire(o value.Object, now clock.UnixMilli, n int, gone func(field []byte)) (kind dict.Kind, left int) {
	h := whole(o)
	t := h.table()
	t.setDue(t.expire(now, n, gone))
	h.updateKind()
	return h.Kind, h.Len()
}

// expire takes out the fields that expire before now, at most n, and returns a time
// before which none of the others does.
func (t table) expire(now clock.UnixMilli, n int, gone func(field []byte)) (due clock.UnixMilli) {
	var room [512]offheap.Ref
	d := t.Dict()
	for pos, end := uint64(0), false; !end; {
		refs, next := d.Expired(t.Heap, pos, now-1, nil, room[:0])
		for _, r := range refs {
			if n == 0 {
				return 0
			}
			field := dict.At(t.Heap, r).Key()
			gone(field)
			var p dict.Pos
			d.Find(t.Heap, dict.Hash(field), field, &p)
			t.remove(&p)
			n--
		}
		// A segment that had expired fields is scanned again, which makes its earliest expiry exact.
		if len(refs) == 0 {
			pos, end = next, next == 0
		}
	}
	if d.Expires() == 0 {
		return never
	}
	return d.Earliest(t.Heap)
}
