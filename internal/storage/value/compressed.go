package value

import (
	"encoding/binary"
	"math"
	"sync"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/sys/offheap"
)

// A compressed value is a codec.Frame of its flat form. Its record has the residency dict.Compressed and still has a
// kind of the same data type, so type checks need no special case.
//
// Compression is transparent to command handlers. Readers get a decoded copy: Object.Bytes for a string, and
// Object.Flat for the accessors of other types. Writers get the value from the keyspace, which decompresses it first.
// Everything else goes through the Class, and each residency has its own.

// RegisterCompression lets the values of a kind with a flat form be compressed. The operations of its class that read
// the content must accept compressed values too. It is for init functions of types.
func RegisterCompression(kind dict.Kind) {
	c := withoutBlocks(kind)
	c.Free = freeCompressed
	c.Copy = copyCompressed
	c.Outside = func(o Object) int { return o.Heap.Size(o.compressed().block()) }
	if c.Len != nil {
		c.Len = func(o Object) int { return o.compressed().field(elementsField) }
	}
	classes[dict.Compressed][kind] = c
}

// compressed is the stub in the record of a compressed value:
//
//	block:5 dictionary:1 reads:1 second:1 fields:7
//
// block holds the frame's body. reads counts the reads in one Unix second, and second is the low byte of that time.
// fields packs three numbers of 21, 21 and 14 bits.
type compressed []byte

const (
	atDictionary = 5
	atReads      = 6
	atSecond     = 7
	atFields     = 8
)

// The bit fields of a compressed stub, lowest bits first.
const (
	lengthField   = iota // uncompressed length in bytes
	bodyField            // compressed length in bytes
	elementsField        // element count, for Class.Len
	fieldBits     = 21
	maxElements   = 1<<14 - 1
)

func (o Object) compressed() compressed { return o.Rec.Value() }

func (c compressed) block() offheap.Ref {
	return offheap.Ref(binary.LittleEndian.Uint64(c) & (1<<offheap.RefBits - 1))
}

func (c compressed) setBlock(r offheap.Ref) { dict.PutInt(c[:atDictionary], int64(r)) }

func (c compressed) field(i int) int {
	fields := binary.LittleEndian.Uint64(c[atFields-1:]) >> 8
	return int(fields >> (i * fieldBits) & (1<<fieldBits - 1))
}

func codecOf(h *offheap.Heap) *codec.Codec { return h.Space().Codec.(*codec.Codec) }

// Compressed reports whether o is stored compressed.
func (o Object) Compressed() bool { return o.Rec.Residency() == dict.Compressed }

// Frame is a view of the compressed value o.
func (o Object) Frame() codec.Frame {
	c := o.compressed()
	body := o.Heap.Space().Bytes(c.block(), c.field(bodyField))
	return codec.Frame{Body: body, Length: c.field(lengthField), Dictionary: c[atDictionary]}
}

// Flat decompresses o, and returns its flat form in a new slice.
func (o Object) Flat() []byte { return codecOf(o.Heap).Decode(nil, o.Frame()) }

var flatBuffers = sync.Pool{New: func() any { return new([]byte) }}

// WithFlat decompresses o into a pooled buffer and calls use with it. The bytes are valid only until use returns.
func (o Object) WithFlat(use func(flat []byte)) {
	buf := flatBuffers.Get().(*[]byte)
	*buf = codecOf(o.Heap).Decode((*buf)[:0], o.Frame())
	use(*buf)
	flatBuffers.Put(buf)
}

// Compressible reports whether o, which is not compressed, is in memory and has a type and a size that can be
// compressed.
func (o Object) Compressible() bool {
	kind := max(o.Rec.Kind(), dict.KindBlob)
	if o.Cold() || classes[dict.Compressed][kind] == nil || o.elements() > maxElements {
		return false
	}
	form := FlatFormOf(kind)
	n := form.Length(o)
	return codec.MinLength <= n && n <= min(form.MaxLength, codec.MaxLength)
}

// AppendFlat appends the flat form of a value that is Compressed or Compressible. ok is false if it cannot be
// compressed after all.
func (o Object) AppendFlat(dst []byte) (_ []byte, ok bool) {
	if o.Compressed() {
		return codecOf(o.Heap).Decode(dst, o.Frame()), true
	}
	grown, ok := FlatFormOf(o.Rec.Kind()).Append(dst, o)
	if n := len(grown) - len(dst); !ok || n < codec.MinLength || n > codec.MaxLength {
		return dst, false
	}
	return grown, true
}

// Compress stores a copy of f, a frame of o's flat form, in o's heap. It returns the shape and the stub of a record
// that holds the copy. o stays as it is.
func (o Object) Compress(f codec.Frame) (shape dict.Shape, stub [dict.StubSize]byte) {
	fields := f.Length<<(lengthField*fieldBits) | len(f.Body)<<(bodyField*fieldBits) |
		o.elements()<<(elementsField*fieldBits)
	dict.PutInt(stub[atFields:], int64(fields))
	stub[atDictionary] = f.Dictionary
	compressed(stub[:]).store(o.Heap, f)
	shape = o.Rec.Shape()
	shape.Kind, shape.Residency = max(shape.Kind, dict.KindBlob), dict.Compressed // an inline string becomes a blob
	return shape, stub
}

func (c compressed) store(h *offheap.Heap, f codec.Frame) {
	c.setBlock(h.Clone(f.Body))
	codecOf(h).Retain(f)
}

func copyCompressed(h *offheap.Heap, dst []byte, o Object) {
	copy(dst, o.compressed())
	compressed(dst).store(h, o.Frame())
}

func freeCompressed(o Object) {
	codecOf(o.Heap).Release(o.Frame())
	o.Heap.Free(o.compressed().block(), offheap.Values)
}

// AppendCompressed appends a copy of the compressed value o and its record, without decompressing. The copy retains the
// value's dictionary, so it must be passed to ConsumeCompressed exactly once.
func (o Object) AppendCompressed(dst []byte) []byte {
	f, record := o.Frame(), o.Rec.Bytes()
	codecOf(o.Heap).Retain(f)
	dst = binary.AppendUvarint(dst, uint64(len(record)))
	return append(append(dst, record...), f.Body...)
}

// ConsumeCompressed rebuilds in h the record that AppendCompressed wrote at the start of src, calls use with it, and
// frees it. It returns the rest of src. h must belong to the offheap.Space that the record was copied from.
func ConsumeCompressed(h *offheap.Heap, src []byte, use func(o Object)) (rest []byte) {
	size, head := binary.Uvarint(src)
	record := h.Alloc(int(size), offheap.Values)
	copy(h.Space().Bytes(record, int(size)), src[head:])
	o := Object{Heap: h, Rec: dict.At(h, record)}
	src, bodyLen := src[head+int(size):], o.compressed().field(bodyField)
	o.compressed().setBlock(h.Clone(src[:bodyLen]))
	use(o)
	freeCompressed(o)
	h.Free(record, offheap.Values)
	return src[bodyLen:]
}

// Expand makes the compressed value o plain again. The record stays where it is, so every Object of it remains valid.
func (o Object) Expand() {
	invariant.Assert(o.Compressed(), "expanding a plain value")
	o.WithFlat(func(flat []byte) {
		freeCompressed(o) // first, because the payload overwrites the stub
		o.Rec.SetResidency(dict.Plain)
		FlatFormOf(o.Rec.Kind()).Restore(o.Heap, o.Rec.Value(), flat)
	})
}

// CountReads notes n reads of the compressed value o in the given Unix second. It returns the number of reads in that
// second, up to 255.
func (o Object) CountReads(n int, second int64) int {
	c := o.compressed()
	if c[atSecond] != byte(second) {
		c[atSecond], c[atReads] = byte(second), 0
	}
	c[atReads] = byte(min(int(c[atReads])+n, math.MaxUint8))
	return int(c[atReads])
}
