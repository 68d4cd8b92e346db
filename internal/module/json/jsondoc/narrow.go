package jsondoc

import (
	"bytes"
	"math"
	"strconv"

	"sigrun/internal/ds/vec"
)

// A narrow float is a number that has been rounded to a format of 16 or 32 bits, as the option FPHA asks. It takes less
// memory, and it remembers its format. As in Redis, an array shows it with the fewest digits that identify it in that
// format, and on its own it shows its exact value: the half-precision number [0.3] is 0.300048828125.
//
// Files hold JSON text, which has no formats. So the stored text has the exact value, and before it a mark that
// consists of white space. Any other server skips the mark and loads the same value. A Parser also restores the format.

// Precision is a format of floats.
type Precision uint8

// The formats. The three that follow Unrounded are narrow.
const (
	Unrounded Precision = iota // numbers stay as they are
	FP16                       // binary16 of IEEE 754
	BF16                       // bfloat16, the upper half of a binary32
	FP32                       // binary32
	FP64                       // binary64, which only changes integers
)

// markEnd is the last byte of the white-space marks that record a narrow float's format in stored JSON. Ordinary JSON
// has no carriage return right before a number.
const markEnd = '\r'

var precisions = [...]struct {
	name     string // the format's name in RedisJSON's error messages
	encoding vec.Type
	mark     string
}{
	FP16: {"F16", vec.Float16, "\r\t\r"},
	BF16: {"BF16", vec.BFloat16, "\r \r"},
	FP32: {"F32", vec.Float32, "\r\r\r"},
	FP64: {"F64", vec.Float64, ""},
}

// Precision is the format of a narrow float, and Unrounded for any other value.
func (v Value) Precision() Precision {
	if tag := v.item[0]; tagFP16 <= tag && tag <= tagFP32 {
		return FP16 + Precision(tag-tagFP16)
	}
	return Unrounded
}

// decode reads a float of this format, which is little endian.
func (p Precision) decode(b []byte) float64 { return precisions[p].encoding.At(b, 0) }

// round returns the nearest value of a narrow format, which may be infinite. Like Redis, it rounds to 32 bits first.
func (p Precision) round(f float64) float64 {
	var buf [4]byte
	return p.decode(precisions[p].encoding.Append(buf[:0], float64(float32(f))))
}

// AppendStored appends a float of this format, which is little endian in b, as stored text.
func (p Precision) AppendStored(dst, b []byte) []byte {
	return appendFloatText(append(dst, precisions[p].mark...), p.decode(b))
}

// Rounded makes a Float of the value of a format that is nearest to the finite f. If f is too large for the format, it
// stays as it is, and ok is false.
func (p *Parser) Rounded(f float64, to Precision) (_ Value, ok bool) {
	if to == Unrounded || to == FP64 {
		return p.Float(f), true
	}
	rounded := to.round(f)
	if math.IsInf(rounded, 0) {
		return p.Float(f), false
	}
	tag := tagFP16 + byte(to-FP16)
	return p.added(precisions[to].encoding.Append(append(p.out, tag), rounded)), true
}

// roundedNumber parses the number at pos, and rounds it to p.ArrayPrecision.
func (p *Parser) roundedNumber() bool {
	start := len(p.out)
	if !p.number() {
		return false
	}
	f := Value{item: p.out[start:]}.Float()
	p.Truncate(start)
	if _, fits := p.Rounded(f, p.ArrayPrecision); !fits && !p.Lenient {
		return p.fail("value out of range for " + precisions[p.ArrayPrecision].name)
	}
	return true
}

// markedNumber parses the number at pos, and restores its narrow format if a white-space mark precedes it. It ignores a
// mark that would change the value.
func (p *Parser) markedNumber() bool {
	before, start := p.text[:p.pos], len(p.out)
	if !p.number() {
		return false
	}
	v := Value{item: p.out[start:]}
	f := v.Float()
	for format := FP16; format <= FP32 && !v.IsInteger(); format++ {
		if bytes.HasSuffix(before, []byte(precisions[format].mark)) && format.round(f) == f {
			p.Truncate(start)
			p.Rounded(f, format)
			break
		}
	}
	return true
}

// notation says how narrow floats are printed.
type notation uint8

const (
	exact    notation = iota // like any other float
	shortest                 // with the fewest digits that identify the value in its format
	stored                   // exactly, and after a mark
)

// nested is the notation inside a container.
func (n notation) nested() notation { return max(n, shortest) }

// appendNarrow appends a narrow float as text.
func (v Value) appendNarrow(dst []byte, n notation) []byte {
	format := v.Precision()
	switch {
	case n == stored:
		return format.AppendStored(dst, v.item[1:])
	case n == exact:
		return appendFloatText(dst, v.Float())
	case format == FP32:
		f := float32(v.Float())
		abs := max(f, -f)
		return appendDigits(dst, float64(f), 32, abs == 0 || abs >= 1e-6 && abs < 1e13)
	}
	return appendFloatText(dst, format.shortestHalf(v.Float()))
}

// shortestHalf returns the number with the fewest decimals that a format of 16 bits rounds to f.
func (p Precision) shortestHalf(f float64) float64 {
	const (
		maxDigits       = 5  // significant digits that identify any 16-bit float
		maxExactPower10 = 22 // 1e22 is the largest power of 10 that is exact in a float64
	)
	if f == math.Trunc(f) {
		return f
	}
	firstDigit := -int(math.Floor(math.Log10(math.Abs(f)))) // decimal place of the first significant digit
	for decimals := max(firstDigit, 1); decimals < firstDigit+maxDigits; decimals++ {
		scale := math.Pow10(decimals)
		candidate := math.Round(f*scale) / scale
		if decimals > maxExactPower10 { // the division may be off in the last place
			candidate, _ = strconv.ParseFloat(strconv.FormatFloat(candidate, 'e', maxDigits, 64), 64)
		}
		if p.round(candidate) == f {
			return candidate
		}
	}
	return f
}
