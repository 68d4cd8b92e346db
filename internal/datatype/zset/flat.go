package zset

import (
	"encoding/binary"
	"math"

	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// The flat form of a KindZSetPack is its listpack. That of a KindZSet is the number of members as a uvarint, and then
// its table's form (see dict.Root.AppendFlat), with this after each member:
//
//	| bits of the score, u64 little endian | rank, uvarint |
//
// The members come in the table's order. Their ranks save a sort each time that the set is restored.

func init() {
	value.RegisterCollection(value.KindZSetPack, value.PackForm(listpack.Bytes))
	value.RegisterCollection(value.KindZSet, &value.FlatForm{
		Length: outside, MaxLength: value.MaxFlatCollection, Append: appendFlat, Restore: restoreFlat,
	})
}

func appendFlat(dst []byte, o value.Object) (_ []byte, ok bool) {
	t := tableAt(o.Heap, o.Rec.Word())
	counted := binary.AppendUvarint(dst, uint64(t.Dict().Len()))
	flat, ok := t.AppendFlat(counted, func(dst []byte, rec dict.Rec) []byte {
		bits := rec.Word()
		rank := t.tree().Rank(t.Heap, btree.Key(math.Float64frombits(bits)), rec.Key())
		return binary.AppendUvarint(binary.LittleEndian.AppendUint64(dst, bits), uint64(rank))
	})
	if !ok {
		return dst, false
	}
	return flat, true
}

func restoreFlat(h *offheap.Heap, payload, flat []byte) {
	t := newTable(h)
	n, head := binary.Uvarint(flat)
	byRank := make([]offheap.Ref, n)
	t.RestoreFlat(flat[head:], func(member, src []byte) (r offheap.Ref, rest []byte) {
		rank, width := binary.Uvarint(src[8:])
		byRank[rank] = t.record(member, math.Float64frombits(binary.LittleEndian.Uint64(src)))
		return byRank[rank], src[8+width:]
	})
	t.buildTree(byRank)
	dict.PutWord(payload, uint64(t.Ref))
}
