package hash

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/lenprefix"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
)

// Reader reads the fields of a hash that may be compressed. It is for code that goes through many keys in one command,
// such as a search or SORT, where the plain copies of keyspace.Txn.Decoded would add up. It reads a compressed hash in
// its flat form, which lies on the Go heap.
type Reader struct {
	plain  Hash
	flat   []byte // the listpack, or the records of the table; nil if the hash is plain
	packed bool   // flat is a listpack
}

// Read returns a Reader for the hash o, as it is at the time now. The Reader is valid until the hash changes.
func Read(o value.Object, now clock.UnixMilli) Reader {
	switch {
	case !o.Compressed():
		return Reader{plain: Of(o, now)}
	case o.Rec.Kind() == value.KindHashPack:
		return Reader{flat: o.Flat(), packed: true}
	}
	return Reader{flat: dict.FlatRecords(o.Flat())}
}

// Get is like Hash.Get.
func (r *Reader) Get(field []byte) (found Value, ok bool) {
	if r.flat == nil {
		return r.plain.Get(field)
	}
	r.Each(func(name, v Value) bool {
		if listpack.Equal(name, field) {
			found, ok = v, true
		}
		return !ok
	})
	return found, ok
}

// Each is like Hash.Each, and has the same order.
func (r *Reader) Each(visit func(field, v Value) bool) {
	switch {
	case r.flat == nil:
		r.plain.Each(visit)
	case r.packed:
		eachPacked(r.flat, visit)
	default:
		eachFlat(r.flat, visit)
	}
}

func eachFlat(records []byte, visit func(field, v Value) bool) {
	for more := true; more && len(records) > 0; {
		var field, v []byte
		field, records = lenprefix.Cut(records)
		v, records = lenprefix.Cut(records)
		more = visit(listpack.TextEntry(field), listpack.TextEntry(v))
	}
}

// Expiry returns when a field expires. ok is false if the field does not exist or has no expiry.
func (r *Reader) Expiry(field []byte) (at clock.UnixMilli, ok bool) {
	if !r.plain.Timed() { // a hash with expiries is never compressed
		return 0, false
	}
	at, ok = r.plain.Expiry(field)
	return at, ok && at != NoExpiry
}
