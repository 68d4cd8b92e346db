package set

import (
	"sigrun/internal/datatype/set/intset"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// The flat form of a KindSetInts is its intset, and that of a KindSetPack its listpack. That of a KindSet is its
// table's (see dict.Root.AppendFlat), with nothing after the members.

func init() {
	value.RegisterCollection(value.KindSetInts, value.PackForm(intset.Bytes))
	value.RegisterCollection(value.KindSetPack, value.PackForm(listpack.Bytes))
	value.RegisterCollection(value.KindSet, &value.FlatForm{
		Length: outside, MaxLength: value.MaxFlatCollection, Append: appendFlat, Restore: restoreFlat,
	})
}

func appendFlat(dst []byte, o value.Object) (_ []byte, ok bool) {
	return tableAt(o.Heap, o.Rec.Word()).AppendFlat(dst, nil)
}

func restoreFlat(h *offheap.Heap, payload, flat []byte) {
	t := newTable(h)
	t.RestoreFlat(flat, func(member, src []byte) (r offheap.Ref, rest []byte) { return t.record(member), src })
	dict.PutWord(payload, uint64(t.Ref))
}
