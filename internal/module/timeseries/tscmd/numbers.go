package tscmd

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/base/num"
)

// words are the optional arguments of a command. Clients rely on two liberties of this dialect:
// a keyword counts wherever it first stands, and unknown words are ignored.
type words [][]byte

func is(word []byte, keywords ...string) bool {
	for _, k := range keywords {
		if len(word) == len(k) && strings.EqualFold(string(word), k) {
			return true
		}
	}
	return false
}

// index is the position of the first of any of the keywords, or -1.
func (w words) index(keywords ...string) int {
	return slices.IndexFunc(w, func(word []byte) bool { return is(word, keywords...) })
}

func (w words) has(keyword string) bool { return w.index(keyword) >= 0 }

// after returns the words that follow a keyword.
func (w words) after(keyword string) (rest words, found bool) {
	if i := w.index(keyword); i >= 0 {
		return w[i+1:], true
	}
	return nil, false
}

// until returns the words before the first of the keywords.
func (w words) until(keywords ...string) words {
	if i := w.index(keywords...); i >= 0 {
		return w[:i]
	}
	return w
}

// at is word i, or nil.
func (w words) at(i int) []byte {
	if i < len(w) {
		return w[i]
	}
	return nil
}

func decimal(n int64) []byte { return num.AppendInt(nil, n) }

func parseTime(b []byte) (t int64, ok bool) {
	t, ok = num.ParseInt(b)
	return t, ok && t >= 0
}

// numberLen is the length of the JSON number that b begins with, or 0.
func numberLen(b []byte) (n int) {
	accept := func(x, y byte) bool {
		if n == len(b) || b[n] != x && b[n] != y {
			return false
		}
		n++
		return true
	}
	digits := func() (count int) {
		for ; n < len(b) && b[n]-'0' <= 9; n++ {
			count++
		}
		return count
	}
	accept('-', '-')
	if count := digits(); count == 0 || count > 1 && b[n-count] == '0' || accept('.', '.') && digits() == 0 {
		return 0
	}
	if accept('e', 'E') {
		accept('+', '-')
		if digits() == 0 {
			return 0
		}
	}
	return n
}

// parseValue reads a finite number or NaN. With lenient it ignores what follows the number, as
// older primaries do.
func parseValue(b []byte, lenient bool) (v float64, ok bool) {
	n := numberLen(b)
	if n == 0 {
		return math.NaN(), is(b, "nan", "-nan", "+nan")
	}
	v, ok = num.ParseBound(b[:n])
	return v, ok && !math.IsInf(v, 0) && (n == len(b) || lenient)
}
