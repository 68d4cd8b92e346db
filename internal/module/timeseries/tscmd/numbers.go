package tscmd

import (
	"bytes"
	"math"
	"strconv"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

func decimal(n int64) []byte { return num.AppendInt(nil, n) }

// takeTime takes a time in milliseconds, which is not negative.
func takeTime(a *command.Args, invalid command.ReplyError) int64 {
	return a.IntIn(0, math.MaxInt64, invalid)
}

func isTime(b []byte) bool {
	t, ok := num.ParseInt(b)
	return ok && t >= 0
}

// parseValue reads the value of a sample: a finite number in the syntax of JSON, or NaN. With lenient it ignores what
// follows the number, as older primaries do.
func parseValue(b []byte, lenient bool) (v float64, ok bool) {
	n := numberLen(b)
	if n == 0 {
		return math.NaN(), command.Is(b, "nan") || command.Is(b, "-nan") || command.Is(b, "+nan")
	}
	if n < len(b) && !lenient {
		return 0, false
	}
	v, ok = num.ParseBound(b[:n])
	return v, ok && !math.IsInf(v, 0)
}

// numberLen is the length of the JSON number (RFC 8259, section 6) that b begins with, or 0.
func numberLen(b []byte) (n int) {
	skip := func(x, y byte) bool {
		if n == len(b) || b[n] != x && b[n] != y {
			return false
		}
		n++
		return true
	}
	skipDigits := func() (count int) {
		for ; n < len(b) && b[n]-'0' <= 9; n++ {
			count++
		}
		return count
	}

	skip('-', '-')
	digits := skipDigits()
	if leadingZero := digits > 1 && b[n-digits] == '0'; digits == 0 || leadingZero {
		return 0
	}
	if skip('.', '.') && skipDigits() == 0 {
		return 0
	}
	if skip('e', 'E') {
		skip('+', '-')
		if skipDigits() == 0 {
			return 0
		}
	}
	return n
}

// appendValue prints a value as RedisTimeSeries does in RESP2: with the fewest digits that read back. An exponent
// stands for the zeros in front of numbers below 1, and for those at the end of numbers from 2^52 on.
func appendValue(dst []byte, v float64) []byte {
	if dst, ok := appendShort(dst, v); ok {
		return dst
	}
	switch size := math.Abs(v); {
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...)
	case size >= 1 && size < 1<<52, size == 0, math.IsNaN(v):
		return strconv.AppendFloat(dst, v, 'f', -1, 64)
	case size >= 1 && size < 1e17:
		if plain := strconv.AppendFloat(dst, v, 'f', -1, 64); plain[len(plain)-1] != '0' {
			return plain
		}
	}

	// The exponent has neither a plus sign nor leading zeros.
	dst = strconv.AppendFloat(dst, v, 'E', -1, 64)
	exponent := bytes.LastIndexByte(dst, 'E') + 1
	if dst[exponent] == '-' {
		exponent++
	}
	return append(dst[:exponent], bytes.TrimLeft(dst[exponent:], "+0")...)
}

// appendShort is the fast way to print the usual values: from 1 up to ten million, with at most three decimals.
func appendShort(dst []byte, v float64) (_ []byte, ok bool) {
	size := math.Abs(v)
	if inRange := size >= 1 && size < 1e7; !inRange {
		return dst, false
	}
	thousandths := uint64(int64(float64(size*1000) + 0.5))
	if float64(int64(thousandths))/1000 != size {
		return dst, false
	}

	if v < 0 {
		dst = append(dst, '-')
	}
	dst = num.AppendUint(dst, thousandths/1000)
	fraction := thousandths % 1000
	if fraction != 0 {
		dst = append(dst, '.')
	}
	for fraction != 0 {
		dst = append(dst, byte('0'+fraction/100))
		fraction = fraction % 100 * 10
	}
	return dst, true
}
