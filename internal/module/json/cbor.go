package json

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"sigrun/internal/ds/vec"
	"sigrun/internal/module/json/jsondoc"
)

// Redis 8.8 saves a document as CBOR (RFC 8949), a binary format with about the data model of JSON.
//
// Each item starts with a head. The top 3 bits of its first byte are the major type. The other 5 bits are the argument
// if that is below 24. Otherwise they say that the argument follows in 1, 2, 4 or 8 bytes, big endian. The major type
// decides what the argument means.
//
// Redis writes only definite lengths. It writes arrays of numbers as typed arrays (RFC 8746): a tag that names the type
// of the elements, and then a byte string that holds them.

// The major types, with the meaning of their argument.
const (
	cborUint     = iota // the number
	cborNegative        // -1 minus the number
	cborBytes           // the length
	cborText            // the length in bytes
	cborArray           // the number of elements
	cborMap             // the number of members
	cborTag             // says how to read the next item
	cborSimple          // the bits of a float, or the number of a constant
)

// The low 5 bits of a head.
const (
	cborArgumentBits   = 5
	cborOneByteFollows = 24 // the next three values stand for 2, 4 and 8 bytes
	cborFirstReserved  = 28 // from here on: reserved values, and indefinite lengths
)

// cborConstants are the simple values that JSON has, starting with number cborFalse.
var cborConstants = [...]string{"false", "true", "null"}

const cborFalse = 20

// cborReader turns CBOR into JSON text. After an error it has no input left, so all its loops end.
type cborReader struct {
	in, out []byte
	failed  bool
	size    int64 // length of the whole input in bytes
	spare   int64 // bytes by which out may exceed size
}

// cborToText converts one item, which must be all of in. It also fails if the text would be more than about spare
// bytes longer than in. The text may still be invalid, as for a NaN.
func cborToText(in []byte, spare int64) (text []byte, ok bool) {
	r := cborReader{in: in, size: int64(len(in)), spare: spare}
	r.value(0)
	return r.out, !r.failed && len(r.in) == 0
}

func (r *cborReader) fail() {
	r.in = nil
	r.failed = true
}

// hasRoom fails if the text has become too long. It reports whether all is well so far.
func (r *cborReader) hasRoom() bool {
	if int64(len(r.out))-r.size > r.spare {
		r.fail()
	}
	return !r.failed
}

// require fails unless ok holds. It reports whether all is well so far.
func (r *cborReader) require(ok bool) bool {
	if !ok {
		r.fail()
	}
	return r.hasRoom()
}

// take consumes n bytes. It returns nil after an error.
func (r *cborReader) take(n uint64) []byte {
	if !r.require(n <= uint64(len(r.in))) {
		return nil
	}
	b := r.in[:n]
	r.in = r.in[n:]
	return b
}

// head reads a major type and its argument. size is the number of bytes after the first.
func (r *cborReader) head() (major byte, arg uint64, size int) {
	first := r.take(1)
	if r.failed {
		return 0, 0, 0
	}
	major = first[0] >> cborArgumentBits
	low := first[0] & (1<<cborArgumentBits - 1)
	if low < cborOneByteFollows || !r.require(low < cborFirstReserved) {
		return major, uint64(low), 0
	}

	size = 1 << (low - cborOneByteFollows)
	for _, c := range r.take(uint64(size)) {
		arg = arg<<8 | uint64(c)
	}
	return major, arg, size
}

// string reads an item that must have the major type want, cborBytes or cborText.
func (r *cborReader) string(want byte) []byte {
	major, n, _ := r.head()
	r.require(major == want)
	return r.take(n)
}

// value converts an item that is nested in depth containers.
func (r *cborReader) value(depth int) {
	r.require(depth <= jsondoc.MaxLenientDepth)
	major, arg, size := r.head()
	switch major {
	case cborUint:
		r.out = strconv.AppendUint(r.out, arg, 10)
	case cborNegative:
		r.require(arg <= math.MaxInt64)
		r.out = strconv.AppendInt(r.out, -1-int64(arg), 10)
	case cborText:
		r.out = jsondoc.AppendQuoted(r.out, r.take(arg))
	case cborArray:
		r.array(arg, depth)
	case cborMap:
		r.object(arg, depth)
	case cborTag:
		r.typedArray(arg)
	case cborSimple:
		r.simple(arg, size)
	default:
		r.fail()
	}
}

func (r *cborReader) array(elements uint64, depth int) {
	r.out = append(r.out, '[')
	for ; elements > 0 && !r.failed; elements-- {
		r.value(depth + 1)
		r.out = append(r.out, ',')
	}
	r.out = closeWith(r.out, ']')
}

func (r *cborReader) object(members uint64, depth int) {
	r.out = append(r.out, '{')
	for ; members > 0 && !r.failed; members-- {
		r.out = jsondoc.AppendQuoted(r.out, r.string(cborText))
		r.out = append(r.out, ':')
		r.value(depth + 1)
		r.out = append(r.out, ',')
	}
	r.out = closeWith(r.out, '}')
}

// floatFormats maps a float's size in bytes to its format.
var floatFormats = [...]vec.Type{2: vec.Float16, 4: vec.Float32, 8: vec.Float64}

// simple converts a float, whose argument has 2, 4 or 8 bytes, or a constant.
func (r *cborReader) simple(arg uint64, size int) {
	if size > 1 {
		var bits [8]byte
		binary.LittleEndian.PutUint64(bits[:], arg)
		r.out = appendFloat(r.out, floatFormats[size].At(bits[:], 0))
		return
	}
	if i := arg - cborFalse; r.require(i < uint64(len(cborConstants))) {
		r.out = append(r.out, cborConstants[i]...)
	}
}

// elementType is the type of the elements of a typed array. They are little endian.
type elementType struct {
	size   int // in bytes
	append func(dst, element []byte) []byte
}

// elementTypes maps the CBOR tag of a typed array to its element type. Tag 65536 is not in RFC 8746.
var elementTypes = map[uint64]elementType{
	64:    {1, appendUnsigned},
	69:    {2, appendUnsigned},
	70:    {4, appendUnsigned},
	71:    {8, appendUnsigned},
	72:    {1, appendSigned},
	77:    {2, appendSigned},
	78:    {4, appendSigned},
	79:    {8, appendSigned},
	84:    {2, jsondoc.FP16.AppendStored},
	85:    {4, jsondoc.FP32.AppendStored},
	86:    {8, jsondoc.FP64.AppendStored},
	65536: {2, jsondoc.BF16.AppendStored},
}

// typedArray converts the byte string that follows a tag.
func (r *cborReader) typedArray(tag uint64) {
	typ, known := elementTypes[tag]
	data := r.string(cborBytes)
	if !r.require(known && len(data)%typ.size == 0) {
		return
	}

	r.out = append(r.out, '[')
	for element := range slices.Chunk(data, typ.size) {
		if !r.hasRoom() {
			return
		}
		r.out = typ.append(r.out, element)
		r.out = append(r.out, ',')
	}
	r.out = closeWith(r.out, ']')
}

// unsigned reads an integer of up to 8 bytes.
func unsigned(element []byte) uint64 {
	var wide [8]byte
	copy(wide[:], element)
	return binary.LittleEndian.Uint64(wide[:])
}

func appendUnsigned(dst, element []byte) []byte {
	return strconv.AppendUint(dst, unsigned(element), 10)
}

func appendSigned(dst, element []byte) []byte {
	unused := 64 - 8*len(element)
	signExtended := int64(unsigned(element)<<unused) >> unused
	return strconv.AppendInt(dst, signExtended, 10)
}
