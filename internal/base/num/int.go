package num

import (
	"bytes"
	"math/bits"
)

// MaxIntLen is the most bytes that AppendInt appends: 19 digits and a sign.
const MaxIntLen = 20

// safeDigits is how many digits always fit into a uint64.
const safeDigits = 19

const (
	maxInt64  = 1<<63 - 1
	minInt64  = -1 << 63
	maxUint64 = 1<<64 - 1
)

// ParseInt reads a 64-bit integer in the only spelling that a server prints: an optional minus sign and digits
// without leading zeros. It refuses "", "+1", "01", "-0", spaces and anything out of range, so a value that
// parses is printed back as the same bytes.
func ParseInt(b []byte) (v int64, ok bool) {
	if len(b) > 0 && b[0] == '-' {
		u, ok := ParseUint(b[1:])
		if !ok || u == 0 || u > 1<<63 {
			return 0, false
		}
		return -int64(u), true
	}
	u, ok := ParseUint(b)
	return int64(u), ok && u <= maxInt64
}

// ParseUint reads an unsigned 64-bit integer: digits without sign or leading zeros.
func ParseUint(b []byte) (v uint64, ok bool) {
	if len(b) == 0 || len(b) > 20 || b[0] == '0' && len(b) > 1 {
		return 0, false
	}
	if len(b) <= safeDigits {
		end := 0
		if len(b) < 8 {
			v, end = readSingleDigits(0, b, 0) // saves a call
		} else {
			v, end = readDigits(0, b, 0)
		}
		if end < len(b) {
			return 0, false
		}
		return v, true
	}
	head, ok := ParseUint(b[:safeDigits])
	d := b[safeDigits] - '0'
	if !ok || d > 9 || head > (maxUint64-uint64(d))/10 {
		return 0, false
	}
	return head*10 + uint64(d), true
}

// ParseLooseUint parses an unsigned number as C libraries do, allowing leading spaces, a sign and leading zeros. A
// negative number is rejected if ParseInt accepts its spelling ("-1"), and otherwise wraps modulo 2^64 ("-01").
func ParseLooseUint(b []byte) (v uint64, ok bool) {
	if v, ok := ParseInt(b); ok {
		return uint64(v), v >= 0
	}
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	neg := len(b) > 0 && b[0] == '-'
	if neg || len(b) > 0 && b[0] == '+' {
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	b = bytes.TrimLeft(b, "0")
	if len(b) == 0 {
		return 0, true
	}
	v, ok = ParseUint(b)
	if neg {
		v = -v
	}
	return v, ok
}

// pow10 holds the powers of ten that fit 64 bits.
var pow10 = func() (p [20]uint64) {
	p[0] = 1
	for i := 1; i < len(p); i++ {
		p[i] = p[i-1] * 10
	}
	return p
}()

// UintWidth is the number of digits that AppendUint appends for v: 1 to 20.
func UintWidth(v uint64) int {
	if v < 10 {
		return 1
	}
	n := bits.Len64(v) * 1233 >> 12 // log10(2) in 12 bits: exact or one too few
	if v >= pow10[n] {
		n++
	}
	return n
}

// IntWidth is the number of bytes that AppendInt appends for v: 1 to MaxIntLen.
func IntWidth(v int64) int {
	if v < 0 {
		return 1 + UintWidth(-uint64(v))
	}
	return UintWidth(uint64(v))
}

// AppendInt appends v in decimal to dst.
func AppendInt(dst []byte, v int64) []byte {
	if v < 0 {
		return AppendUint(append(dst, '-'), -uint64(v))
	}
	return AppendUint(dst, uint64(v))
}

// AppendUint appends v in decimal to dst.
func AppendUint(dst []byte, v uint64) []byte {
	if v < 10 {
		return append(dst, byte('0'+v))
	}
	return appendPadded(dst, v, UintWidth(v))
}
