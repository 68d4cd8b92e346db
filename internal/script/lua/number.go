package lua

import (
	"math"
	"strconv"
)

// maxNumberText is more than any number takes as a text, in bytes.
const maxNumberText = 32

// FormatNumber writes a number as Lua's tostring does, %.14g.
func FormatNumber(n float64) string {
	var b [maxNumberText]byte
	return string(AppendNumber(b[:0], n, 14))
}

// AppendNumber writes n as C's %.<precision>g.
func AppendNumber(dst []byte, n float64, precision int) []byte {
	switch {
	case n != n:
		if math.Signbit(n) {
			return append(dst, "-nan"...)
		}
		return append(dst, "nan"...)
	case math.IsInf(n, 1):
		return append(dst, "inf"...)
	case math.IsInf(n, -1):
		return append(dst, "-inf"...)
	case n == math.Trunc(n) && math.Abs(n) < 1e14 && precision >= 14 && (n != 0 || !math.Signbit(n)):
		return strconv.AppendInt(dst, int64(n), 10)
	}
	return strconv.AppendFloat(dst, n, 'g', precision, 64)
}
