package expr

import (
	"encoding/binary"
	"math"
)

// An encoded value is its kind and then a number, a string, or a count and that many values.
// Lengths and counts are varints. A JSON text comes first, as a string of kind withJSON.
const withJSON Kind = 0xff

// maxNesting bounds the depth of a decoded value, with a wide margin. The deepest real values are score explanations of
// nested queries.
const maxNesting = 4096

// Encode appends v in a form that only Decode reads. The nodes of a cluster send each other rows in it.
func (v Value) Encode(dst []byte) []byte {
	if json := v.JSON(); json != "" {
		dst = append(dst, byte(withJSON))
		dst = binary.AppendUvarint(dst, uint64(len(json)))
		dst = append(dst, json...)
	}
	dst = append(dst, byte(v.Kind()))
	if v.Kind() == KindNumber {
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.number))
	}
	dst = binary.AppendUvarint(dst, uint64(len(v.text)+len(v.Items()))) // one of the two is 0
	dst = append(dst, v.text...)
	for _, item := range v.Items() {
		dst = item.Encode(dst)
	}
	return dst
}

// Decode reads the value with which src begins. Its strings are parts of src.
func Decode(src string) (v Value, rest string, ok bool) { return decode(src, 0) }

// decode does not trust src. No length or count may exceed the bytes that are left, and the depth is bounded.
func decode(src string, depth int) (v Value, rest string, ok bool) {
	if src == "" || depth > maxNesting {
		return v, "", false
	}
	const numberBytes = 8
	kind := Kind(src[0])
	head := []byte(src[1:min(len(src), 1+numberBytes)])
	if kind == KindNumber && len(head) == numberBytes {
		return Number(math.Float64frombits(binary.LittleEndian.Uint64(head))), src[1+numberBytes:], true
	}
	n, size := binary.Uvarint(head)
	if size <= 0 || n > uint64(len(src)-1-size) {
		return v, "", false
	}
	src = src[1+size:]
	switch kind {
	case KindNull:
		return Null(), src, true
	case KindString:
		return String(src[:n]), src[n:], true
	case withJSON:
		v, rest, ok = decode(src[n:], depth+1)
		return v.WithJSON(src[:n]), rest, ok
	case KindList, KindMap:
		items := make([]Value, n)
		for i := range items {
			if items[i], src, ok = decode(src, depth+1); !ok {
				return v, "", false
			}
		}
		if kind == KindMap {
			return Map(items), src, n%2 == 0
		}
		return List(items), src, true
	}
	return v, src, kind == KindMissing
}
