package hash

import (
	"sigrun/internal/base/lenprefix"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// The flat form of a KindHashPack is its listpack. That of a KindHash is its table's (see dict.Root.AppendFlat), with
// this after each field:
//
//	| length of the value, uvarint | value |
//
// A KindHashTimed has no flat form, because its fields must expire even if nobody reads them.

func init() {
	value.RegisterCollection(value.KindHashPack, value.PackForm(listpack.Bytes))
	value.RegisterCollection(value.KindHash, &value.FlatForm{
		Length: outside, MaxLength: value.MaxFlatCollection, Append: appendFlat, Restore: restoreFlat,
	})
}

func appendFlat(dst []byte, o value.Object) (_ []byte, ok bool) {
	return tableAt(o.Heap, o.Rec.Word()).AppendFlat(dst, func(dst []byte, rec dict.Rec) []byte {
		return lenprefix.Append(dst, valueOf(o.Heap, rec).Bytes())
	})
}

func restoreFlat(h *offheap.Heap, payload, flat []byte) {
	t := newRoot(h)
	t.RestoreFlat(flat, func(field, src []byte) (r offheap.Ref, rest []byte) {
		b, rest := lenprefix.Cut(src)
		return t.record(field, b, NoExpiry), rest
	})
	dict.PutWord(payload, uint64(t.Ref))
}
