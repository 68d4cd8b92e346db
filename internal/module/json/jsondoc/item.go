// Package jsondoc stores JSON documents off the heap in a packed form that is read in place.
//
// A value is an item: a tag and its payload. Numbers are little endian.
//
//	0..127             a string of that many bytes
//	null, false, true  nothing
//	integers, floats   1, 2, 4 or 8 bytes, the fewest that are exact
//	string32           size:4 bytes
//	array8, object8    size:1 items:1 run       a run is items in a row;
//	array32, object32  size:4 items:4 run       in an object, names and values alternate
//	blob               ref:5 size:4             a string in a block of its own
//	tree               ref:5 items:4            an array as a counted B+ tree (tree.go)
//	table              tree tree                an object: its run, and an index (table.go)
//
// Blobs and trees are links. A Parser writes none. In a Doc, every value that would take
// more than maxInline bytes is linked. So a small document is one item in one block, and
// an edit of a large one rewrites only the few small blocks on the way to its place. That
// also makes a Snapshot cheap: while there is one, edits copy these blocks.
package jsondoc

import (
	"encoding/binary"
	"iter"
	"math"

	"sigrun/internal/sys/offheap"
)

const (
	tagNull = 128 + iota
	tagFalse
	tagTrue
	tagInt8
	tagInt16
	tagInt32
	tagInt64
	tagUint64 // above the range of int64, or a key of an index
	tagFloat32
	tagFloat64
	tagBlob
	tagTree
	tagTable
	tagArray8
	tagObject8
	tagString32
	tagArray32
	tagObject32
	tagHeader // no item: the start of a large Doc
)

// Sizes in bytes.
const (
	maxInline  = 1024
	shortHead  = 3
	longHead   = 9
	stringHead = 5
	linkSize   = 10
)

// tags describes the items: the bytes before any run or text, and the kind.
var tags = [256]struct {
	head uint8
	kind Kind
}{
	tagNull: {1, Null}, tagFalse: {1, Bool}, tagTrue: {1, Bool},
	tagInt8: {2, Int}, tagInt16: {3, Int}, tagInt32: {5, Int}, tagInt64: {9, Int},
	tagUint64: {9, Float}, tagFloat32: {5, Float}, tagFloat64: {9, Float},
	tagBlob: {linkSize, String}, tagTree: {linkSize, Array}, tagTable: {1 + 2*linkSize, Object},
	tagArray8: {shortHead, Array}, tagObject8: {shortHead, Object},
	tagString32: {stringHead, String}, tagArray32: {longHead, Array}, tagObject32: {longHead, Object},
}

var le = binary.LittleEndian

// sizeOf is the size of the first item of a run.
func sizeOf(run []byte) int {
	tag := run[0]
	if tag < tagNull {
		return 1 + int(tag)
	}
	head := int(tags[tag].head)
	if tag < tagArray8 {
		return head
	}
	if tag < tagString32 {
		return head + int(run[1])
	}
	return head + int(le.Uint32(run[1:]))
}

// offsetOf is the size of the first n items of a run.
func offsetOf(run []byte, n int) (offset int) {
	for range n {
		offset += sizeOf(run[offset:])
	}
	return offset
}

func appendInt(dst []byte, n int64) []byte {
	switch n {
	case int64(int8(n)):
		return append(dst, tagInt8, byte(n))
	case int64(int16(n)):
		return le.AppendUint16(append(dst, tagInt16), uint16(n))
	case int64(int32(n)):
		return le.AppendUint32(append(dst, tagInt32), uint32(n))
	}
	return le.AppendUint64(append(dst, tagInt64), uint64(n))
}

func appendUint(dst []byte, n uint64) []byte { return le.AppendUint64(append(dst, tagUint64), n) }

func appendFloat(dst []byte, f float64) []byte {
	if float64(float32(f)) == f { // as are the components of most embeddings
		return le.AppendUint32(append(dst, tagFloat32), math.Float32bits(float32(f)))
	}
	return le.AppendUint64(append(dst, tagFloat64), math.Float64bits(f))
}

func appendString(dst, s []byte) []byte {
	if len(s) < tagNull {
		return append(append(dst, byte(len(s))), s...)
	}
	return append(le.AppendUint32(append(dst, tagString32), uint32(len(s))), s...)
}

// appendHead appends what precedes the run of an array or object.
func appendHead(dst []byte, kind Kind, size, items int) []byte {
	if size <= math.MaxUint8 {
		return append(dst, tagArray8+byte(kind-Array), byte(size), byte(items))
	}
	dst = append(dst, tagArray32+byte(kind-Array))
	return le.AppendUint32(le.AppendUint32(dst, uint32(size)), uint32(items))
}

// link is a run whose first item is a blob or a tree.
type link []byte

func appendLink(dst []byte, tag byte, r offheap.Ref, count int) link {
	dst = append(le.AppendUint32(append(dst, tag), uint32(r)), byte(r>>32))
	return le.AppendUint32(dst, uint32(count))
}

func (l link) ref() offheap.Ref { return offheap.Ref(le.Uint64(l[1:]) & (1<<offheap.RefBits - 1)) }

func (l link) count() int { return int(le.Uint32(l[6:])) }

func (l link) setRef(r offheap.Ref) { appendLink(l[:0], l[0], r, l.count()) }

// linksIn yields the links of a run, also those inside its arrays and objects.
func linksIn(run []byte) iter.Seq[link] {
	return func(yield func(link) bool) {
		for i := 0; i < len(run); {
			switch tag := run[i]; tag {
			case tagTable:
				i++
			case tagArray8, tagObject8, tagArray32, tagObject32:
				i += int(tags[tag].head)
			case tagBlob, tagTree:
				if !yield(run[i : i+linkSize]) {
					return
				}
				i += linkSize
			default:
				i += sizeOf(run[i:])
			}
		}
	}
}
