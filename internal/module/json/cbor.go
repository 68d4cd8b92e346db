package json

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"sigrun/internal/module/json/jsondoc"
)

// Redis 8.8 saves a document as CBOR (RFC 8949) with definite lengths, and its arrays of
// numbers as typed arrays (RFC 8746).

// The major types.
const (
	cborUint = iota
	cborNegative
	cborBytes
	cborText
	cborArray
	cborMap
	cborTag
	cborSimple
)

// cborReader turns CBOR into text. After an error it has no input left.
type cborReader struct {
	in, out     []byte
	bad         bool
	size, spare int64 // out may have so many bytes together
}

// cborToText fails if the text would be about spare bytes longer than in.
func cborToText(in []byte, spare int64) (text []byte, ok bool) {
	r := cborReader{in: in, size: int64(len(in)), spare: spare}
	r.value(0)
	return r.out, !r.bad && len(r.in) == 0
}

// require fails unless ok holds and out has room left.
func (r *cborReader) require(ok bool) bool {
	if !ok || int64(len(r.out))-r.size > r.spare {
		r.in, r.bad = nil, true
	}
	return !r.bad
}

func (r *cborReader) take(n uint64) (b []byte) {
	if r.require(n <= uint64(len(r.in))) {
		b, r.in = r.in[:n], r.in[n:]
	}
	return b
}

// head reads a major type and its argument, which took size further bytes.
func (r *cborReader) head() (major byte, arg uint64, size int) {
	first := r.take(1)
	if r.bad {
		return 0, 0, 0
	}
	major, arg = first[0]>>5, uint64(first[0]&31)
	if arg >= 24 && r.require(arg < 28) {
		size, arg = 1<<(arg-24), 0
		for _, c := range r.take(uint64(size)) {
			arg = arg<<8 | uint64(c)
		}
	}
	return major, arg, size
}

func (r *cborReader) string(want byte) []byte {
	major, n, _ := r.head()
	r.require(major == want)
	return r.take(n)
}

func (r *cborReader) value(depth int) {
	r.require(depth <= jsondoc.MaxLenientDepth)
	switch major, arg, size := r.head(); major {
	case cborUint:
		r.out = strconv.AppendUint(r.out, arg, 10)
	case cborNegative:
		r.require(arg <= math.MaxInt64)
		r.out = strconv.AppendInt(r.out, -1-int64(arg), 10)
	case cborText:
		r.out = jsondoc.AppendQuoted(r.out, r.take(arg))
	case cborArray:
		for r.out = append(r.out, '['); arg > 0 && !r.bad; arg-- {
			r.value(depth + 1)
			r.out = append(r.out, ',')
		}
		r.out = closeWith(r.out, ']')
	case cborMap:
		for r.out = append(r.out, '{'); arg > 0 && !r.bad; arg-- {
			r.out = append(jsondoc.AppendQuoted(r.out, r.string(cborText)), ':')
			r.value(depth + 1)
			r.out = append(r.out, ',')
		}
		r.out = closeWith(r.out, '}')
	case cborTag:
		r.typedArray(arg)
	case cborSimple:
		const firstWord = 20
		if words := [...]string{"false", "true", "null"}; size > 1 {
			r.out = appendFloat(r.out, floatOf(arg, size))
		} else if r.require(arg-firstWord < uint64(len(words))) {
			r.out = append(r.out, words[arg-firstWord]...)
		}
	default:
		r.require(false)
	}
}

// floatOf decodes an IEEE 754 number of 2, 4 or 8 bytes.
func floatOf(bits uint64, size int) float64 {
	switch {
	case size == 8:
		return math.Float64frombits(bits)
	case size == 4:
		return float64(math.Float32frombits(uint32(bits)))
	case bits>>10&31 == 31:
		return math.NaN()
	}
	// The fields move to their places in a float32, and the factor corrects the exponent's bias.
	return floatOf(bits>>15<<31|bits&0x7fff<<13, 4) * 0x1p112
}

type elementType struct {
	tag    uint64
	size   int // bytes, little endian
	append func(dst []byte, bits uint64, size int) []byte
}

var elementTypes = []elementType{
	{64, 1, appendUnsigned}, {69, 2, appendUnsigned}, {70, 4, appendUnsigned}, {71, 8, appendUnsigned},
	{72, 1, appendSigned}, {77, 2, appendSigned}, {78, 4, appendSigned}, {79, 8, appendSigned},
	{84, 2, appendIEEE}, {85, 4, appendIEEE}, {86, 8, appendIEEE}, {65536, 2, appendBFloat},
}

func appendUnsigned(dst []byte, bits uint64, _ int) []byte { return strconv.AppendUint(dst, bits, 10) }

func appendSigned(dst []byte, bits uint64, size int) []byte {
	unused := 64 - 8*size
	return strconv.AppendInt(dst, int64(bits<<unused)>>unused, 10)
}

func appendIEEE(dst []byte, bits uint64, size int) []byte {
	return appendFloat(dst, floatOf(bits, size))
}

func appendBFloat(dst []byte, bits uint64, _ int) []byte { return appendIEEE(dst, bits<<16, 4) }

func (r *cborReader) typedArray(tag uint64) {
	i := slices.IndexFunc(elementTypes, func(t elementType) bool { return t.tag == tag })
	data := r.string(cborBytes)
	if !r.require(i >= 0 && len(data)%elementTypes[i].size == 0) {
		return
	}
	r.out = append(r.out, '[')
	for element := range slices.Chunk(data, elementTypes[i].size) {
		if !r.require(true) {
			return
		}
		var wide [8]byte
		copy(wide[:], element)
		r.out = append(elementTypes[i].append(r.out, binary.LittleEndian.Uint64(wide[:]), len(element)), ',')
	}
	r.out = closeWith(r.out, ']')
}
