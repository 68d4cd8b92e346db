package syntax

import (
	"math"
	"strconv"
	"strings"
)

const spaces = " \t\n\v\f\r"

// ParseNumber reads a whole string as strtod and Lua do: spaces around it, decimal or hexadecimal, and nothing after a
// zero byte.
func ParseNumber(s string) (float64, bool) {
	if n, size := ShortDecimal(s); size > 0 && size == len(s) {
		return n, true
	}
	s, _, _ = strings.Cut(s, "\x00")
	s = strings.Trim(s, spaces)
	if s == "" {
		return 0, false
	}
	c := s[len(s)-1]
	if c > 'z' || strings.IndexByte(s, '_') >= 0 {
		return 0, false
	}
	body, negative := s, false
	if body[0] == '+' || body[0] == '-' {
		negative = body[0] == '-'
		body = body[1:]
	}
	if body == "" {
		return 0, false
	}
	switch lower := strings.ToLower(body); {
	case strings.HasPrefix(lower, "0x"):
		return parseHex(lower[2:], negative)
	case lower == "inf" || lower == "infinity":
		return signed(math.Inf(1), negative), true
	case lower == "nan":
		return signed(math.NaN(), negative), true
	case lower[0] != '.' && (lower[0] < '0' || lower[0] > '9'):
		return 0, false
	}
	n, err := strconv.ParseFloat(body, 64)
	if err != nil && !math.IsInf(n, 0) {
		return 0, false
	}
	return signed(n, negative), true
}

func signed(n float64, negative bool) float64 {
	if negative {
		return -n
	}
	return n
}

func parseHex(digits string, negative bool) (float64, bool) {
	if digits == "" {
		return 0, false
	}
	if strings.ContainsAny(digits, ".p") {
		if !strings.Contains(digits, "p") {
			digits += "p0"
		}
		n, err := strconv.ParseFloat("0x"+digits, 64)
		return signed(n, negative), err == nil || math.IsInf(n, 0)
	}
	n := 0.0
	for i := range len(digits) {
		d, err := strconv.ParseUint(digits[i:i+1], 16, 8)
		if err != nil {
			return 0, false
		}
		n = n*16 + float64(d)
	}
	return signed(n, negative), true
}

// ShortDecimal reads a number such as -12.5 from the start of s, and returns its size in
// bytes. The size is 0 unless there are 1 to 15 digits: up to there the digits and their
// scale are exact as float64, so one division rounds correctly.
func ShortDecimal(s string) (n float64, size int) {
	negative := strings.HasPrefix(s, "-")
	if negative {
		size++
	}
	var value int64
	digits, point := 0, -1
	for ; size < len(s); size++ {
		if c := s[size]; isDigit(c) {
			value = value*10 + int64(c-'0')
			digits++
		} else if c == '.' && point < 0 {
			point = digits
		} else {
			break
		}
	}
	if digits == 0 || digits > 15 {
		return 0, 0
	}
	n = float64(value)
	if point >= 0 {
		n /= math.Pow10(digits - point)
	}
	return signed(n, negative), size
}
