package hash

import (
	"encoding/binary"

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
		b := valueOf(o.Heap, rec).Bytes()
		return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
	})
}

func restoreFlat(h *offheap.Heap, payload, flat []byte) {
	t := newRoot(h)
	t.RestoreFlat(flat, func(field, src []byte) (r offheap.Ref, rest []byte) {
		b, rest := cutText(src)
		return t.record(field, b, NoExpiry), rest
	})
	dict.PutWord(payload, uint64(t.Ref))
}

// cutText splits src into the field or value that it begins with, and the rest.
func cutText(src []byte) (text, rest []byte) {
	n, head := binary.Uvarint(src)
	src = src[head:]
	return src[:n:n], src[n:]
}
