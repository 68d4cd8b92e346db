package analysis

import "unicode/utf8"

// MatchWildcard reports whether term matches pattern, in which ? is one character, * is any number of them, and a
// backslash escapes. It asks giveUp whenever it backtracks, and reports no match if that says so.
//
// After a mismatch, the last * takes one more character and the rest of the pattern starts again. An earlier * never
// needs to be reconsidered, so the time is at most the product of the two lengths.
func MatchWildcard(pattern string, term []byte, giveUp func() bool) bool {
	p, t := 0, 0    // the next bytes of pattern and term
	afterStar := -1 // where the pattern goes on after the last *
	starEnd := 0    // end of the part of term that the last * has consumed
	for t < len(term) || p < len(pattern) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			afterStar = p
			starEnd = t
			continue
		}

		if p < len(pattern) && t < len(term) {
			if pattern[p] == '?' {
				_, size := utf8.DecodeRune(term[t:])
				p++
				t += size
				continue
			}
			if pattern[p] == '\\' && p+1 < len(pattern) {
				p++
			}
			if pattern[p] == term[t] {
				p++
				t++
				continue
			}
		}

		if afterStar < 0 || starEnd == len(term) || giveUp() {
			return false
		}
		_, size := utf8.DecodeRune(term[starEnd:])
		starEnd += size
		p, t = afterStar, starEnd
	}
	return true
}
