package value

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// A compressed value is a codec.Frame of its flat form. Its record has the residency dict.Compressed and still has a
// kind of the same data type, so type checks need no special case.
//
// Compression is transparent to command handlers. Readers get a decoded copy. A string or a JSON document is read in
// its flat form, through Object.Bytes or Object.Flat. The code of a collection needs its blocks, so it gets a plain
// copy of the record, as it does for a cold value: see Object.Decode. Writers get the value from the keyspace, which
// decompresses it first. Everything else goes through the Class, and each residency has its own.
//
// A list or stream that is too long for that is compressed node by node, and stays Plain: see package nodecodec.

// CompressedValues is what the compressed values of one offheap.Space share.
type CompressedValues struct {
	Codec codec.Codec
	// TableElements is about the number of elements in the compressed values whose plain form has a hash table.
	TableElements atomic.Int64
}

func compressedValuesOf(h *offheap.Heap) *CompressedValues {
	return h.Space().Compressed.(*CompressedValues)
}

func codecOf(h *offheap.Heap) *codec.Codec { return &compressedValuesOf(h).Codec }

// compressions says how the values of each kind are compressed. A maxLength of 0 means that they are not.
var compressions [256]struct {
	minLength, maxLength int  // bounds on FlatForm.Length
	collection           bool // readers need Object.Decode
}

// RegisterCollection gives a registered kind a flat form, in which its values can be compressed and stored in the
// tier. It is for init functions of types.
func RegisterCollection(kind dict.Kind, form *FlatForm) {
	RegisterFlatForm(kind, form)
	RegisterCompression(kind, codec.MinLength, nodecodec.MaxShort)
	compressions[kind].collection = true

	c, plain := classes[dict.Compressed][kind], ClassOf(kind)
	c.AppendRDB = func(dst []byte, o Object, p *rdb.Compressor) []byte {
		o.withDecoded(func(o Object) { dst = plain.AppendRDB(dst, o, p) })
		return dst
	}
	c.AppendCommands = func(dst, key []byte, o Object) []byte {
		o.withDecoded(func(o Object) { dst = plain.AppendCommands(dst, key, o) })
		return dst
	}
	c.Digest = func(d Digester, o Object) {
		o.withDecoded(func(o Object) { plain.Digest(d, o) })
	}
}

// RegisterCompression lets the values of a kind be compressed if their flat form has minLength to maxLength bytes,
// which must be within the codec's limits. The operations of its class that read the content must accept compressed
// values too. It is for init functions of types.
func RegisterCompression(kind dict.Kind, minLength, maxLength int) {
	compressions[kind].minLength, compressions[kind].maxLength = minLength, maxLength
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
//	block:5 dictionary:1 reads:2 fields:7
//
// block holds the frame's body, and reads is a codec.ReadCount. fields packs three numbers of 21, 21 and 14 bits.
type compressed []byte

const (
	atDictionary = 5
	atReads      = 6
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

// Compressed reports whether o is stored compressed.
func (o Object) Compressed() bool { return o.Rec.Residency() == dict.Compressed }

// Frame is a view of the compressed value o.
func (o Object) Frame() codec.Frame {
	c := o.compressed()
	return c.frame(o.Heap.Space().Bytes(c.block(), c.field(bodyField)))
}

func (c compressed) frame(body []byte) codec.Frame {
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

// WithFlatOfPlain is like WithFlat for a value that is Compressible. It does not call use if AppendFlat fails.
func (o Object) WithFlatOfPlain(use func(flat []byte)) {
	buf, ok := flatBuffers.Get().(*[]byte), false
	*buf, ok = o.AppendFlat((*buf)[:0])
	if ok {
		use(*buf)
	}
	flatBuffers.Put(buf)
}

// NeedsDecoding reports whether o is a compressed collection, whose type can only read the result of Decode.
func (o Object) NeedsDecoding() bool { return o.Compressed() && compressions[o.Rec.Kind()].collection }

// Decode makes a plain copy of the record of the compressed value o, in o's heap. The caller must free the copy with
// FreeRecord.
func (o Object) Decode() (record offheap.Ref) {
	o.WithFlat(func(flat []byte) { record = o.restore(flat) })
	return record
}

// withDecoded calls use with a plain copy of the compressed value o, which is valid until use returns.
func (o Object) withDecoded(use func(plain Object)) {
	record := o.Decode()
	defer FreeRecord(o.Heap, record)
	use(ObjectAt(o.Heap, record))
}

// Compressible reports whether o, which is not compressed, is in memory and has a type and a size that can be
// compressed as a whole. anyLength includes the collections that are too short to gain anything.
func (o Object) Compressible(anyLength bool) bool {
	kind := max(o.Rec.Kind(), dict.KindBlob)
	limits := &compressions[kind]
	if o.Cold() || limits.maxLength == 0 || o.elements() > maxElements {
		return false
	}
	n := FlatFormOf(kind).Length(o)
	longEnough := n >= limits.minLength || anyLength && limits.collection
	return longEnough && n <= limits.maxLength
}

// PlainSize estimates the bytes outside the record of o if nothing in it were compressed. It is 0 for a cold value.
func (o Object) PlainSize() int {
	if o.Compressed() {
		return o.Frame().Length
	}
	if nodes := o.Nodes(); nodes != nil {
		return nodes.PlainSize()
	}
	return o.Class().Outside(o)
}

// Nodes returns the nodes of a value that can be compressed node by node, or nil.
func (o Object) Nodes() nodecodec.Chain {
	if nodes := o.Class().Nodes; nodes != nil {
		return nodes(o)
	}
	return nil
}

// AppendFlat appends the flat form of a value that is Compressed or Compressible. ok is false if it cannot be
// compressed after all.
func (o Object) AppendFlat(dst []byte) (_ []byte, ok bool) {
	if o.Compressed() {
		return codecOf(o.Heap).Decode(dst, o.Frame()), true
	}
	grown, ok := FlatFormOf(o.Rec.Kind()).Append(dst, o)
	if !ok || len(grown)-len(dst) > codec.MaxLength {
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
	compressed(stub[:]).store(o.Heap, o.Rec.Kind(), f)
	shape = o.Rec.Shape()
	shape.Kind, shape.Residency = max(shape.Kind, dict.KindBlob), dict.Compressed // an inline string becomes a blob
	return shape, stub
}

func (c compressed) store(h *offheap.Heap, kind dict.Kind, f codec.Frame) {
	c.setBlock(h.Clone(f.Body))
	codecOf(h).Retain(f)
	h.Account.Add(offheap.Saved, f.Saved())
	c.countElements(h, kind, 1)
}

func (c compressed) countElements(h *offheap.Heap, kind dict.Kind, copies int64) {
	if n := tableElements(kind, c.field(elementsField)); n > 0 {
		compressedValuesOf(h).TableElements.Add(copies * n)
	}
}

func copyCompressed(h *offheap.Heap, dst []byte, o Object) {
	copy(dst, o.compressed())
	compressed(dst).store(h, o.Rec.Kind(), o.Frame())
}

func freeCompressed(o Object) {
	f := o.Frame()
	codecOf(o.Heap).Release(f)
	o.Heap.Account.Add(offheap.Saved, -f.Saved())
	o.compressed().countElements(o.Heap, o.Rec.Kind(), -1)
	o.Heap.Free(o.compressed().block(), offheap.Values)
}

// AppendCompressed appends a copy of the compressed value o and its record, without decompressing. The copy holds the
// value's dictionary, so it must be passed to ConsumeCompressed exactly once.
func (o Object) AppendCompressed(dst []byte) []byte {
	f, record := o.Frame(), o.Rec.Bytes()
	codecOf(o.Heap).Hold(f.Dictionary, 1)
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
	stub, src := o.compressed(), src[head+int(size):]
	f := stub.frame(src[:stub.field(bodyField)])
	stub.store(h, o.Rec.Kind(), f)
	use(o)
	freeCompressed(o)
	h.Free(record, offheap.Values)
	codecOf(h).Hold(f.Dictionary, -1)
	return src[len(f.Body):]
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

// Reads returns the count of recent reads of the compressed value o.
func (o Object) Reads() *codec.ReadCount { return (*codec.ReadCount)(o.compressed()[atReads:]) }

// Digest passes the parts of o to d. That is no use of o, so it stays as compressed as it is.
func (o Object) Digest(d Digester) {
	o.Heap.Peeking = true
	defer func() { o.Heap.Peeking = false }()
	o.Class().Digest(d, o)
}
