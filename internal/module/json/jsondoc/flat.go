package jsondoc

import "math"

// maxFlatItems is the most items of a container in a flat value. It has neither tree nor index, so finding one of its
// items means skipping those before it.
const maxFlatItems = 4096

// FromFlat returns a view of the value that AppendFlat has written.
func FromFlat(flat []byte) Value { return Value{item: flat} }

// AppendFlat appends v as one item without links, as a Parser would have it. ok is false if v contains an array of more
// than 4,096 elements or an object of more than 2,048 members.
func (v Value) AppendFlat(dst []byte) (_ []byte, ok bool) {
	switch {
	case !hasLinks(v.item):
		return append(dst, v.item...), true
	case v.Kind() == String:
		return appendString(dst, v.Bytes()), true
	case v.items() > maxFlatItems:
		return dst, false
	}

	start := len(dst)
	dst = appendHead(dst, v.Kind(), math.MaxInt32, v.items()) // a long head, whose size is not known yet
	for c := v.Cursor(0); c.More(); {
		if dst, ok = c.Next().AppendFlat(dst); !ok {
			return dst, false
		}
	}
	le.PutUint32(dst[start+1:], uint32(len(dst)-start-longHead))
	return dst, true
}

func hasLinks(run []byte) bool {
	for range linksIn(run) {
		return true
	}
	return false
}
