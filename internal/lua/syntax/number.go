package syntax

import (
	"math"
	"strconv"
	"strings"
)

const spaces = " \t\n\v\f\r"

// ParseNumber reads a whole string as strtod and Lua do: spaces around it, decimal or hexadecimal, and nothing after a zero byte.
func ParseNumber(s string) (float64, bool) {
	s, _, _ = strings.Cut(s, "\x00")
	if s = strings.Trim(s, spaces); s == "" {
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
		return signed(n, negative), err == nil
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
