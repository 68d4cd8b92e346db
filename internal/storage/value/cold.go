package value

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/offheap"
)

// A cold value is stored in the disk tier: as its compressed frame if it was compressed, and otherwise in its flat form
// (see FlatForm). Its record has the residency dict.Cold and keeps its kind, its expiry and its access bits.
//
// The class of a cold value knows its type, its encoding and its length, and can free it. It cannot access the content,
// because that takes a disk read, which may block or fail. A caller that needs the content reads the bytes of the
// Handle, and makes a plain copy of the record with Load. The keyspace does this for command handlers.

// ColdValues is what the cold values of one offheap.Space share.
type ColdValues struct {
	Store *tier.Store
	// PlainBytes is the total uncompressed length of the cold values.
	PlainBytes atomic.Int64
	// TableElements is about the number of elements in the cold values that would have a hash table in memory.
	TableElements atomic.Int64
}

func coldValuesOf(h *offheap.Heap) *ColdValues { return h.Space().Cold.(*ColdValues) }

// cold is the stub in the record of a cold value. A planned restart keeps it, so its layout is a file format.
//
//	id:4 length:4 fields:7
//
// id is the tier.Handle's ID, and length is the length of the flat form. Field widths are in bytes.
type cold []byte

const atColdFields = 8

// coldField is a bit field within the last 7 bytes of a cold stub.
type coldField struct{ shift, bits uint }

var (
	coldBody       = coldField{0, 20}  // compressed length; 0 if the value is not compressed
	coldDictionary = coldField{20, 6}  // compression dictionary
	coldElements   = coldField{26, 18} // element count, for Class.Len
	coldWasRaw     = coldElements      // reused for strings: 1 if the kind was dict.KindRaw
	coldLastRead   = coldField{44, LastReadBits}
)

// LastReadBits is the width of Object.LastRead.
const LastReadBits = 12

func (f coldField) max() int { return 1<<f.bits - 1 }

func (c cold) fields() uint64      { return binary.LittleEndian.Uint64(c[atColdFields-1:]) >> 8 }
func (c cold) get(f coldField) int { return int(c.fields()>>f.shift) & f.max() }
func (c cold) length() int         { return int(binary.LittleEndian.Uint32(c[4:])) }

func (c cold) set(f coldField, n int) {
	fields := c.fields()&^(uint64(f.max())<<f.shift) | uint64(n)<<f.shift
	dict.PutInt(c[atColdFields:dict.StubSize], int64(fields))
}

func (o Object) cold() cold { return o.Rec.Value() }

// registerCold makes the class of the cold values of a kind.
func registerCold(kind dict.Kind) {
	c := withoutBlocks(kind)
	c.Outside = func(Object) int { return 0 }
	c.Free = func(o Object) {
		o.cold().count(o, -1)
		coldValuesOf(o.Heap).Store.Delete(o.Handle())
	}
	if c.Len != nil {
		c.Len = func(o Object) int { return o.cold().get(coldElements) }
	}
	const noContent = "BUG: using the content of a cold value"
	c.Copy = func(*offheap.Heap, []byte, Object) { panic(noContent) }
	c.Digest = func(Digester, Object) { panic(noContent) }
	c.AppendRDB, c.AppendDump, c.AppendCommands = nil, nil, nil
	classes[dict.Cold][kind] = c
}

// Cold reports whether o is stored in the tier.
func (o Object) Cold() bool { return o.Rec.Residency() == dict.Cold }

// Handle returns the tier handle under which the cold value o is stored.
func (o Object) Handle() tier.Handle { return o.cold().handle() }

func (c cold) handle() tier.Handle {
	t := tier.Handle{ID: binary.LittleEndian.Uint32(c), Length: uint32(c.get(coldBody))}
	if t.Length == 0 {
		t.Length = uint32(c.length())
	}
	return t
}

// ColdLength is the length in bytes of the flat form of o, or 0 if o is not cold.
func (o Object) ColdLength() int {
	if !o.Cold() {
		return 0
	}
	return o.cold().length()
}

// LastRead returns the timestamp that SetLastRead stored in the cold value o, or 0.
func (o Object) LastRead() int { return o.cold().get(coldLastRead) }

// SetLastRead records when the cold value o was last read, as a timestamp of up to LastReadBits bits.
func (o Object) SetLastRead(n int) { o.cold().set(coldLastRead, n) }

// FlatLength estimates the length in bytes of the flat form of a value that is not cold. It is 0 if the value cannot
// become cold.
func (o Object) FlatLength() int {
	if o.Compressed() {
		return o.Frame().Length
	}
	form := FlatFormOf(o.Rec.Kind())
	if form == nil || o.Rec.IsInt() {
		return 0
	}
	if n := form.Length(o); n <= form.MaxLength && o.elements() <= coldElements.max() {
		return n
	}
	return 0
}

// StoredView returns the bytes that the tier would store for o, if they are already contiguous in memory. Otherwise it
// returns nil.
func (o Object) StoredView() []byte {
	switch {
	case o.Compressed():
		return o.Frame().Body
	case o.IsString():
		return o.Bytes()
	}
	return nil
}

// AppendStored appends the bytes that the tier would store for o, whose FlatLength must not be 0. ok is false if the
// value cannot be flattened.
func (o Object) AppendStored(dst []byte) (_ []byte, ok bool) {
	if view := o.StoredView(); view != nil {
		return append(dst, view...), true
	}
	grown, ok := FlatFormOf(o.Rec.Kind()).Append(dst, o)
	if !ok {
		return dst, false
	}
	return grown, true
}

// IsStoredAs reports whether AppendStored would append these bytes. It may use and grow scratch.
func (o Object) IsStoredAs(stored []byte, scratch *[]byte) bool {
	if view := o.StoredView(); view != nil {
		return bytes.Equal(view, stored) // O(1) if both slices point to the same memory
	}
	var ok bool
	*scratch, ok = o.AppendStored((*scratch)[:0])
	return ok && bytes.Equal(*scratch, stored)
}

// ColdShape is the shape of the record of o once it is cold.
func (o Object) ColdShape() dict.Shape {
	shape := o.Rec.Shape()
	shape.Kind, shape.Residency = max(shape.Kind, dict.KindBlob), dict.Cold
	return shape
}

// ColdStub returns the stub that replaces o's value in a record of ColdShape. t is the handle under which the tier
// holds the result of AppendStored. o is unchanged: the caller must call CountCold and store the stub.
func (o Object) ColdStub(t tier.Handle) (stub [dict.StubSize]byte) {
	c, length := cold(stub[:]), t.Length
	if o.Compressed() {
		f := o.Frame()
		length = uint32(f.Length)
		c.set(coldBody, len(f.Body))
		c.set(coldDictionary, int(f.Dictionary))
	}
	binary.LittleEndian.PutUint32(c, t.ID)
	binary.LittleEndian.PutUint32(c[4:], length)
	c.set(coldElements, o.elements())
	if o.Rec.Kind() == dict.KindRaw {
		c.set(coldWasRaw, 1)
	}
	return stub
}

// CountCold accounts for a new cold value in o's heap: it adds to ColdValues and retains any compression dictionary.
// Freeing the cold value undoes both.
func (o Object) CountCold(stub [dict.StubSize]byte) { cold(stub[:]).count(o, 1) }

func (c cold) count(o Object, n int64) {
	values := coldValuesOf(o.Heap)
	values.PlainBytes.Add(n * int64(c.length()))
	values.TableElements.Add(n * tableElements(o.Rec.Kind(), c.get(coldElements)))
	c.holdDictionary(o.Heap, n)
	o.Heap.Account.Add(offheap.Cold, n*values.Store.Footprint(c.handle()))
	o.Heap.Account.Add(offheap.ColdValues, n)
	o.Heap.Account.NotePiece(n * int64(c.handle().Length))
}

func (c cold) dictionary() (dictionary uint8, isFrame bool) {
	return uint8(c.get(coldDictionary)), c.get(coldBody) > 0
}

func (c cold) holdDictionary(h *offheap.Heap, n int64) {
	if dictionary, isFrame := c.dictionary(); isFrame {
		codecOf(h).Hold(dictionary, n)
	}
}

// RetainCold keeps a copy of the record of the cold value o valid until ReleaseCold, even if o is freed.
func (o Object) RetainCold() {
	coldValuesOf(o.Heap).Store.Retain(o.Handle())
	o.cold().holdDictionary(o.Heap, 1)
}

// ReleaseCold undoes RetainCold.
func (o Object) ReleaseCold() {
	o.cold().holdDictionary(o.Heap, -1)
	coldValuesOf(o.Heap).Store.Release(o.Handle())
}

// Load makes a plain copy of the record of the cold value o, in o's heap. stored is the data read from the tier. The
// caller must insert the copy into a table, or free it with FreeRecord.
func (o Object) Load(stored []byte) (record offheap.Ref) {
	invariant.Assert(o.Cold() && len(stored) == int(o.Handle().Length), "loading a value from the wrong bytes")
	dictionary, isFrame := o.cold().dictionary()
	if !isFrame {
		return o.restore(stored)
	}
	buf := flatBuffers.Get().(*[]byte)
	defer flatBuffers.Put(buf)
	*buf = codecOf(o.Heap).Decode((*buf)[:0], codec.Frame{Body: stored, Length: o.ColdLength(), Dictionary: dictionary})
	return o.restore(*buf)
}

func (o Object) restore(flat []byte) (record offheap.Ref) {
	h, key, shape := o.Heap, o.Rec.Key(), o.Rec.Shape()
	shape.Residency, shape.Len = dict.Plain, len(flat)
	inline := o.IsString() && len(flat) <= MaxInline
	if inline {
		shape.Kind = o.inlineKind()
	}
	record = h.Alloc(shape.Size(len(key)), offheap.Records)
	payload := shape.Write(h.Ptr(record), key)
	if inline {
		copy(payload, flat)
	} else {
		FlatFormOf(shape.Kind).Restore(h, payload, flat)
	}
	dict.At(h, record).SetAccess(o.Rec.Access())
	return record
}

// inlineKind returns the kind that the cold string o gets when it is loaded, if it is short enough to be stored inline.
func (o Object) inlineKind() dict.Kind {
	if o.cold().get(coldWasRaw) == 1 {
		return dict.KindRaw
	}
	return dict.KindLoose
}

// FreeRecord frees a record that is in no table, with its value.
func FreeRecord(h *offheap.Heap, record offheap.Ref) {
	o := ObjectAt(h, record)
	o.Class().Free(o)
	h.Free(record, offheap.Records)
}

// PrepareRename returns the shape of a record that holds o's value under another key. As in Valkey, a string with the
// encoding "raw" keeps it, even if it would fit "embstr" under a shorter key. For a cold string this modifies the stub,
// so copy the record's value only afterwards.
func (o Object) PrepareRename() dict.Shape {
	s := o.Rec.Shape()
	switch {
	case !o.IsString() || stringEncoding(o) != "raw":
	case o.Cold():
		o.cold().set(coldWasRaw, 0)
	case s.Kind == dict.KindRaw:
		s.Kind = dict.KindLoose
	}
	return s
}
