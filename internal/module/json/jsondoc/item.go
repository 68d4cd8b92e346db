package jsondoc

import (
	"encoding/binary"
	"iter"
	"math"

	"sigrun/internal/sys/offheap"
)

// The tags of items. A smaller tag is the length of a short string.
//
// The order matters: itemSize and Value.inline compare tags, and an object's tag follows that of an array.
const (
	// The tag alone determines the size of these.
	tagNull = 128 + iota
	tagFalse
	tagTrue
	tagInt8
	tagInt16
	tagInt32
	tagInt64
	tagUint64 // an integer above the range of int64, or a key in the index of a table
	tagFloat32
	tagFloat64
	tagFP16 // the narrow floats, in the order of their Precision
	tagBF16
	tagFP32
	tagBlob
	tagTree
	tagTable

	// These tags are followed by a 1-byte size field.
	tagArray8
	tagObject8

	// These tags are followed by a 4-byte size field.
	tagString32
	tagArray32
	tagObject32

	tagHeader // starts the header of a large Doc, which is not an item
)

// Sizes in bytes.
const (
	maxInline = 1024 // the largest item in a Doc

	shortHead  = 3 // tag, size and count of array8 and object8
	longHead   = 9 // tag, size and count of array32 and object32
	stringHead = 5 // tag and size of string32
	linkSize   = 10
)

// tags describes the item that each tag starts. Short strings have the zero entry, whose kind is String.
var tags = [256]struct {
	head uint8 // bytes before the run or the text; the whole item if it has neither
	kind Kind
}{
	tagNull:     {1, Null},
	tagFalse:    {1, Bool},
	tagTrue:     {1, Bool},
	tagInt8:     {2, Int},
	tagInt16:    {3, Int},
	tagInt32:    {5, Int},
	tagInt64:    {9, Int},
	tagUint64:   {9, Float},
	tagFloat32:  {5, Float},
	tagFloat64:  {9, Float},
	tagFP16:     {3, Float},
	tagBF16:     {3, Float},
	tagFP32:     {5, Float},
	tagBlob:     {linkSize, String},
	tagTree:     {linkSize, Array},
	tagTable:    {1 + 2*linkSize, Object},
	tagArray8:   {shortHead, Array},
	tagObject8:  {shortHead, Object},
	tagString32: {stringHead, String},
	tagArray32:  {longHead, Array},
	tagObject32: {longHead, Object},
}

var le = binary.LittleEndian

// itemSize returns the size of the first item of a run.
func itemSize(run []byte) int {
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

// offsetOf returns where item number n starts in a run.
func offsetOf(run []byte, n int) (offset int) {
	for n > 0 {
		tag, size := run[offset], itemSize(run[offset:])
		offset, n = offset+size, n-1
		if tag < tagNull || tag >= tagArray8 {
			continue
		}
		// Arrays of numbers have long rows of one tag. Here no step has to wait for the load of the one before.
		for ; n > 0 && run[offset] == tag; n-- {
			offset += size
		}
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

// appendFloat uses 4 bytes if they hold f exactly, as they do for the components of most embeddings.
func appendFloat(dst []byte, f float64) []byte {
	if float64(float32(f)) == f {
		return le.AppendUint32(append(dst, tagFloat32), math.Float32bits(float32(f)))
	}
	return le.AppendUint64(append(dst, tagFloat64), math.Float64bits(f))
}

func appendString(dst, s []byte) []byte {
	if len(s) < tagNull {
		dst = append(dst, byte(len(s)))
	} else {
		dst = le.AppendUint32(append(dst, tagString32), uint32(len(s)))
	}
	return append(dst, s...)
}

// appendHead appends what precedes the run of an array or object. size is the length of the run in bytes.
func appendHead(dst []byte, kind Kind, size, items int) []byte {
	if size <= math.MaxUint8 {
		return append(dst, tagArray8+byte(kind-Array), byte(size), byte(items))
	}
	dst = append(dst, tagArray32+byte(kind-Array))
	dst = le.AppendUint32(dst, uint32(size))
	return le.AppendUint32(dst, uint32(items))
}

// link is a run whose first item is a blob or a tree:
//
//	tag:1 ref:5 count:4
//
// Its methods look at that first item. The children of an inner node of a tree are a longer run of links.
type link []byte

const (
	atLinkRef   = 1
	atLinkCount = 6
	refMask     = 1<<offheap.RefBits - 1
)

func appendLink(dst []byte, tag byte, r offheap.Ref, count int) link {
	dst = le.AppendUint32(append(dst, tag), uint32(r))
	dst = append(dst, byte(r>>32))
	return le.AppendUint32(dst, uint32(count))
}

// ref is the block that l refers to.
func (l link) ref() offheap.Ref { return offheap.Ref(le.Uint64(l[atLinkRef:]) & refMask) }

// count is the number of bytes in a blob, or of items in the leaves of a tree.
func (l link) count() int { return int(le.Uint32(l[atLinkCount:])) }

// setRef overwrites the reference in place.
func (l link) setRef(r offheap.Ref) { appendLink(l[:0], l[0], r, l.count()) }

// linksIn yields views of the links in a run, including those in its inline arrays and objects. It does not follow
// them.
func linksIn(run []byte) iter.Seq[link] {
	return func(yield func(link) bool) {
		for i := 0; i < len(run); {
			switch tag := run[i]; tag {
			case tagTable: // two trees follow the tag
				i++
			case tagArray8, tagObject8, tagArray32, tagObject32: // step into the run
				i += int(tags[tag].head)
			case tagBlob, tagTree:
				if !yield(run[i : i+linkSize]) {
					return
				}
				i += linkSize
			default:
				i += itemSize(run[i:])
			}
		}
	}
}
