package list

import (
	"encoding/binary"

	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// The flat form of a KindListPack is its listpack. That of a KindList keeps the nodes as they are:
//
//	list: | fill i32 | compression depth u16 | nodes, up to the end |
//	node: | length × 2, plus 1 if it is plain, uvarint | the listpack, or the element of a plain node |
//
// The numbers of fixed size are little endian.

func init() {
	value.RegisterCollection(value.KindListPack, value.PackForm(listpack.Bytes))
	value.RegisterCollection(value.KindList, &value.FlatForm{
		Length: flatLength, MaxLength: value.MaxFlatCollection, Append: appendFlat, Restore: restoreFlat,
	})
}

const flatPlain = 1 // the bit of a plain node

func flatLength(o value.Object) int {
	l := Of(o)
	return l.quick().PlainSize()
}

func appendFlat(dst []byte, o value.Object) (_ []byte, ok bool) {
	l := Of(o)
	q := l.quick()
	dst = binary.LittleEndian.AppendUint32(dst, uint32(q.Fill()))
	dst = binary.LittleEndian.AppendUint16(dst, uint16(q.Compress()))
	q.EachNode(func(b []byte, plain bool) {
		head := uint64(len(b)) << 1
		if plain {
			head |= flatPlain
		}
		dst = append(binary.AppendUvarint(dst, head), b...)
	})
	return dst, true
}

func restoreFlat(h *offheap.Heap, payload, flat []byte) {
	fill, compress := int32(binary.LittleEndian.Uint32(flat)), binary.LittleEndian.Uint16(flat[4:])
	q := quicklist.New(h, int(fill), int(compress))
	for nodes := flat[6:]; len(nodes) > 0; {
		head, width := binary.Uvarint(nodes)
		b := nodes[width:][:head>>1]
		if head&flatPlain != 0 {
			q.AppendPlain(b)
		} else {
			q.AppendPack(b)
		}
		nodes = nodes[width+len(b):]
	}
	dict.PutWord(payload, uint64(q.Ref()))
}
