package value

import (
	"encoding/binary"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/num"
	"sigrun/internal/ds/dict"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// MaxInline is the largest string, in bytes, that lives in its record. Larger
// ones have a block of their own, so that changing one doesn't move its key.
const MaxInline = 4 << 10

// maxFlatString is the length of the longest string that can move to the disk tier. It equals the default
// proto-max-bulk-len.
const maxFlatString = 512 << 20

func init() {
	class := &Class{
		Name:           "string",
		Encoding:       stringEncoding,
		Free:           freeString,
		Outside:        stringOutside,
		Copy:           copyString,
		RDBType:        func(Object) byte { return rdb.TypeString },
		AppendRDB:      appendStringRDB,
		AppendCommands: appendSet,
		Digest:         digestString,
	}
	Register(class, dict.KindRaw, dict.KindLoose, dict.KindInt8, dict.KindInt16, dict.KindInt24, dict.KindInt32,
		dict.KindInt40, dict.KindInt48, dict.KindInt64, dict.KindBlob)
	RegisterFlatForm(dict.KindBlob, &FlatForm{
		Length:    Object.StringLen,
		MaxLength: maxFlatString,
		Append:    func(dst []byte, o Object) ([]byte, bool) { return o.AppendString(dst), true },
		Restore:   func(h *offheap.Heap, payload, flat []byte) { PutBlob(payload, h.Clone(flat), len(flat)) },
	})
	// A string becomes a blob when it is compressed, because it has to expand without moving its record. Clients cannot
	// tell: from embedLimit bytes on, every kind has the encoding "raw".
	RegisterCompression(dict.KindBlob, embedLimit, codec.MaxLength)
	RegisterLoader(rdb.TypeString, loadString)
}

func appendStringRDB(dst []byte, o Object, p *rdb.Compressor) []byte {
	switch {
	case o.Rec.IsInt():
		return rdb.AppendIntString(dst, o.Rec.Int())
	case o.Compressed():
		o.WithFlat(func(flat []byte) { dst = rdb.AppendString(dst, flat, p) })
		return dst
	}
	return rdb.AppendString(dst, o.Bytes(), p)
}

func appendSet(dst, key []byte, o Object) []byte {
	if !o.Rec.IsInt() {
		return resp.AppendCommand(dst, set, key, o.Bytes())
	}
	var text [num.MaxIntLen]byte
	return resp.AppendCommand(dst, set, key, num.AppendInt(text[:0], o.Rec.Int()))
}

var set = []byte("SET")

func loadString(r *rdb.Reader, b Builder) error {
	p, n, isInt, err := r.StringOrInt()
	switch {
	case err != nil:
		return err
	case isInt:
		b.Int(n)
	default:
		b.String(p)
	}
	return nil
}

// IsString reports whether o is a string, integers included.
func (o Object) IsString() bool { return o.Rec.IsString() }

// Blob is the block and the length of a string outside its record.
func (o Object) Blob() (r offheap.Ref, n int) {
	invariant.Assert(!o.Rec.HasStub(), "a compressed or cold string has no blob")
	v := o.Rec.Value()
	return offheap.Ref(binary.LittleEndian.Uint64(v)), int(binary.LittleEndian.Uint64(v[8:]))
}

// PutBlob stores the block r and the length n of an out-of-line string in the record payload v.
func PutBlob(v []byte, r offheap.Ref, n int) {
	binary.LittleEndian.PutUint64(v, uint64(r))
	binary.LittleEndian.PutUint64(v[8:], uint64(n))
}

// Bytes is a view of a string that is not an integer. For a compressed string it is a fresh copy.
func (o Object) Bytes() []byte {
	switch {
	case o.Rec.Kind() < dict.KindBlob:
		return o.Rec.Value()
	case o.Compressed():
		return o.Flat()
	}
	return o.Heap.Space().Bytes(o.Blob())
}

// AppendString appends the string o, integers in decimal.
func (o Object) AppendString(dst []byte) []byte {
	if o.Rec.IsInt() {
		return num.AppendInt(dst, o.Rec.Int())
	}
	return append(dst, o.Bytes()...)
}

// digestString implements Class.Digest. It does not copy a long string, for which there may be no room.
func digestString(d Digester, o Object) {
	if o.Rec.Kind() == dict.KindBlob {
		d.Part(o.Bytes())
		return
	}
	d.Part(o.AppendString(nil))
}

// EqualsString reports whether the string o is b.
func (o Object) EqualsString(b []byte) bool {
	if o.Rec.IsInt() {
		var buf [num.MaxIntLen]byte
		return string(o.AppendString(buf[:0])) == string(b)
	}
	return string(o.Bytes()) == string(b)
}

// StringLen is the length of the string o in bytes.
func (o Object) StringLen() int {
	switch {
	case o.Rec.IsInt():
		return num.IntWidth(o.Rec.Int())
	case o.Compressed():
		return o.Frame().Length
	case o.Cold():
		return o.ColdLength()
	}
	return len(o.Bytes())
}

// embedLimit is the largest allocation, in bytes, in which Valkey embeds a string with its header and key. OBJECT
// ENCODING reports such strings as "embstr".
const embedLimit = 128

// stringEncoding returns the OBJECT ENCODING that Valkey would report for o. That depends on the combined size of
// Valkey's object header, expiry, key and value.
func stringEncoding(o Object) string {
	kind := o.Rec.Kind()
	if o.Cold() {
		kind = o.inlineKind()
	}
	switch {
	case o.Rec.IsInt():
		return "int"
	case kind != dict.KindRaw:
		return "raw"
	}
	klen, vlen := len(o.Rec.Key()), o.StringLen()
	size := 8 + 1 + 1 + 1 + klen + 3 + vlen + 1
	if klen >= 32 {
		size += 2
	}
	if o.Rec.HasExpiry() {
		size += 8
	}
	if size > embedLimit {
		return "raw"
	}
	return "embstr"
}

func freeString(o Object) {
	if o.Rec.Kind() == dict.KindBlob {
		r, _ := o.Blob()
		o.Heap.Free(r, offheap.Values)
	}
}

func stringOutside(o Object) int {
	if o.Rec.Kind() != dict.KindBlob {
		return 0
	}
	r, _ := o.Blob()
	return o.Heap.Size(r)
}

func copyString(h *offheap.Heap, dst []byte, o Object) {
	if o.Rec.Kind() != dict.KindBlob {
		copy(dst, o.Rec.Value())
		return
	}
	b := o.Bytes()
	PutBlob(dst, h.Clone(b), len(b))
}
