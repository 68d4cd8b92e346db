package num

import (
	"bytes"
	"errors"
	"math"
	"math/bits"
	"strconv"
)

// MaxDoubleLen is the most bytes that AppendDouble appends: a sign, 17 digits, a point, "e-308"; or a sign, "0.",
// five zeros and the digits.
const MaxDoubleLen = 32

// AppendDouble appends f as replies and stored scores show it: "3", "0.1", "-0", "1e+20", "1.5e-7", "inf", "nan".
// The text reads back as the same double.
func AppendDouble(dst []byte, f float64) []byte {
	if f >= -1<<62 && f <= 1<<62 && f == math.Trunc(f) && f != 0 {
		return AppendInt(dst, int64(f)) // all digits, even those that a double does not need
	}
	return AppendShortest(dst, f)
}

// AppendShortest is like AppendDouble, but also writes whole numbers with an exponent if they end in many zeros. It
// appends at most MaxDoubleLen bytes.
func AppendShortest(dst []byte, f float64) []byte {
	switch {
	case f != f:
		return append(dst, "nan"...)
	case f > math.MaxFloat64:
		return append(dst, "inf"...)
	case f < -math.MaxFloat64:
		return append(dst, "-inf"...)
	}
	if math.Signbit(f) {
		dst = append(dst, '-')
		f = -f
	}
	if f == 0 {
		return append(dst, '0')
	}
	digits, exp := shortest(f)
	return appendDigits(dst, digits, exp)
}

// appendDigits appends digits × 10^exp: plainly when that is not much longer than the digits, else with an
// exponent.
func appendDigits(dst []byte, digits uint64, exp int) []byte {
	n := UintWidth(digits)
	top := exp + n - 1 // the exponent of the first digit
	switch {
	case exp >= 0 && top < n+7:
		return appendPadded(appendPadded(dst, digits, n), 0, exp)
	case exp < 0 && top < 0 && (exp > -7 || top > -4):
		return appendPadded(append(dst, "0."...), digits, -exp)
	case exp < 0 && top >= 0 && (exp > -7 || top < 4):
		return appendPointed(dst, digits, -exp)
	}
	dst = append(appendPointed(dst, digits, n-1), 'e')
	if top >= 0 {
		dst = append(dst, '+')
	}
	return AppendInt(dst, int64(top))
}

// appendPointed appends digits ÷ 10^places with that many places, from 0 to 19.
func appendPointed(dst []byte, digits uint64, places int) []byte {
	dst = AppendUint(dst, digits/pow10[places])
	if places == 0 {
		return dst
	}
	return appendPadded(append(dst, '.'), digits%pow10[places], places)
}

// AppendFixed appends f with 1 to 19 decimal places, exactly as the format 'f' of strconv does. strconv needs arbitrary
// precision for many places. But most fractions fit into 64 bits, and then one multiplication gives their digits.
func AppendFixed(dst []byte, f float64, places int) []byte {
	whole, fraction := math.Modf(math.Abs(f))
	fraction *= 1 << 64
	fits := whole < 1<<63 && fraction == math.Trunc(fraction)
	if !fits {
		return strconv.AppendFloat(dst, f, 'f', places, 64)
	}
	const half = 1 << 63
	digits, rest := bits.Mul64(uint64(fraction), pow10[places])
	if rest > half || rest == half && digits%2 == 1 {
		digits++
	}
	if digits == pow10[places] {
		whole, digits = whole+1, 0
	}
	if math.Signbit(f) {
		dst = append(dst, '-')
	}
	return appendPadded(append(AppendUint(dst, uint64(whole)), '.'), digits, places)
}

// ParseFloat reads a number as commands accept it: an optional sign, decimal digits with an optional point and
// exponent, or "inf" or "infinity" in any case. It refuses "", spaces, "nan", hexadecimal, and what is too large
// for a double or so small that it would become 0.
func ParseFloat(b []byte) (f float64, ok bool) {
	f, exact, ok := parseDouble(b)
	return f, ok && exact
}

// ParseFloatOrHex is ParseFloat that also takes hexadecimal ("0x1.8p3"), as the commands of Redis's modules do.
func ParseFloatOrHex(b []byte) (f float64, ok bool) {
	if f, ok := ParseFloat(b); ok {
		return f, true
	}
	f, err := parseHexDouble(b)
	return f, err == nil
}

// parseHexDouble reads a hexadecimal number in the syntax of C. Its errors are those of strconv.ParseFloat.
func parseHexDouble(b []byte) (float64, error) {
	// Unlike C, Go allows underscores, and demands an exponent.
	if !bytes.ContainsAny(b, "xX") || bytes.ContainsAny(b, "_") {
		return 0, strconv.ErrSyntax
	}
	text := string(b)
	if !bytes.ContainsAny(b, "pP") {
		text += "p0"
	}
	return strconv.ParseFloat(text, 64)
}

// ParseBound parses a bound of a score range. It is more lenient than ParseFloat: overflow gives infinity, underflow
// and the empty string give 0, and a NUL byte ends the text.
func ParseBound(b []byte) (f float64, ok bool) {
	if f, ok := parsePlain(b); ok {
		return f, true
	}
	if i := bytes.IndexByte(b, 0); i >= 0 {
		b = b[:i]
	}
	if len(b) == 0 {
		return 0, true
	}
	f, _, ok = parseDouble(b)
	return f, ok
}

// ParseLooseFloat reads what C's strtod takes beyond ParseBound: spaces before the number, and hexadecimal ("0x1.8p3").
// Redis accepts these, and Valkey 9 does not.
func ParseLooseFloat(b []byte) (f float64, ok bool) {
	b, _, _ = bytes.Cut(b, []byte{0})
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	if !bytes.ContainsAny(b, "xX") {
		f, _, ok = parseDouble(b)
		return f, ok
	}
	f, err := parseHexDouble(b)
	return f, !errors.Is(err, strconv.ErrSyntax)
}

// parseDouble parses a number. exact is false if it overflowed to infinity or underflowed to 0.
func parseDouble(b []byte) (f float64, exact, ok bool) {
	neg, rest := cutSign(b)
	if f, ok := parsePlain(rest); ok {
		if neg {
			f = -f
		}
		return f, true, true
	}
	if isInfinity(rest) {
		if neg {
			return math.Inf(-1), true, true
		}
		return math.Inf(1), true, true
	}
	d, ok := scanDecimal(rest)
	if !ok {
		return 0, false, false
	}
	f, _ = strconv.ParseFloat(string(b), 64) // only a range error is possible, which the next line detects
	return f, !math.IsInf(f, 0) && (f != 0 || d.zero), true
}

// parsePlain reads the commonest numbers: digits with an optional point, which fit into a uint64 without the point.
func parsePlain(b []byte) (f float64, ok bool) {
	digits, end := readSingleDigits(0, b, 0)
	if end == len(b) {
		return float64(digits), end > 0 && end <= safeDigits
	}
	if end == 0 || end > safeDigits || b[end] != '.' {
		return 0, false
	}
	places := len(b) - end - 1
	width := places
	if digits > 0 {
		width += end
	}
	digits, end = readDigits(digits, b, end+1)
	if end < len(b) || width > safeDigits {
		return 0, false
	}
	return divide(digits, pow10[places]), true
}

// divide returns the double that is nearest to a ÷ b, where b is a power of ten.
func divide(a, b uint64) float64 {
	if a <= 1<<53 {
		return float64(a) / float64(b) // both are exact as doubles, so only the quotient is rounded
	}
	// Scale both so that the quotient has 62 or 63 bits. A remainder sets the lowest of them, which breaks a false tie.
	zerosA, zerosB := bits.LeadingZeros64(a), bits.LeadingZeros64(b)
	a, b = a<<zerosA, b<<zerosB
	quotient, remainder := bits.Div64(a>>2, a<<62, b)
	if remainder != 0 {
		quotient |= 1
	}
	const bias = 1023
	unit := math.Float64frombits(uint64(bias+zerosB-zerosA-62) << 52)
	return float64(int64(quotient)) * unit
}

func cutSign(b []byte) (neg bool, rest []byte) {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		return b[0] == '-', b[1:]
	}
	return false, b
}

// isInfinity tells whether b is "inf" or "infinity" in any case.
func isInfinity(b []byte) bool {
	const word = "infinity"
	if len(b) != 3 && len(b) != len(word) {
		return false
	}
	for i, c := range b {
		if c|0x20 != word[i] {
			return false
		}
	}
	return true
}

// decimal is an unsigned decimal number: digits × 10^exp, digits being those of whole and then of frac.
type decimal struct {
	whole, frac []byte // views; whole without leading, frac without trailing zeros
	exp         int    // clamped to ±maxDecimalExp, far outside any float's range
	zero        bool   // all digits are 0
}

const maxDecimalExp = 1 << 30

// scanDecimal takes b apart; ok is false unless all of it is digits with an optional point and exponent.
func scanDecimal(b []byte) (d decimal, ok bool) {
	whole, rest := cutDigits(b)
	var frac []byte
	if len(rest) > 0 && rest[0] == '.' {
		frac, rest = cutDigits(rest[1:])
	}
	if len(whole)+len(frac) == 0 {
		return d, false
	}
	if len(rest) > 0 {
		if rest[0]|0x20 != 'e' {
			return d, false
		}
		if d.exp, ok = scanExponent(rest[1:]); !ok {
			return d, false
		}
	}
	d.whole, d.frac = bytes.TrimLeft(whole, "0"), bytes.TrimRight(frac, "0")
	d.exp -= len(d.frac)
	d.zero = len(d.whole)+len(d.frac) == 0
	return d, true
}

func cutDigits(b []byte) (digits, rest []byte) {
	i := 0
	for i < len(b) && b[i]-'0' <= 9 {
		i++
	}
	return b[:i], b[i:]
}

// scanExponent reads a decimal exponent of any length, bounded to ±maxDecimalExp.
func scanExponent(b []byte) (exp int, ok bool) {
	neg, digits := cutSign(b)
	if len(digits) == 0 {
		return 0, false
	}
	for _, c := range digits {
		d := c - '0'
		if d > 9 {
			return 0, false
		}
		exp = min(exp*10+int(d), maxDecimalExp)
	}
	if neg {
		exp = -exp
	}
	return exp, true
}
