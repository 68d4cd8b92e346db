package analysis

import "unicode/utf8"

// FuzzyMatcher compares words with one word. It is not safe for concurrent use.
type FuzzyMatcher struct {
	word  []rune
	limit int
	row   []int
}

// NewFuzzyMatcher returns a speller that allows limit edits of word.
func NewFuzzyMatcher(word string, limit int) *FuzzyMatcher {
	runes := []rune(word)
	return &FuzzyMatcher{runes, limit, make([]int, len(runes)+1)}
}

// Matches reports whether the Levenshtein distance to other, in characters, is within the limit.
// It computes only the band around the diagonal (Ukkonen, 1985), in linear time.
func (s *FuzzyMatcher) Matches(other []byte) bool {
	if d := utf8.RuneCount(other) - len(s.word); max(d, -d) > s.limit {
		return false
	}
	for j := range s.row {
		s.row[j] = j
	}
	for i := 1; len(other) > 0; i++ {
		r, n := utf8.DecodeRune(other)
		other = other[n:]
		first := max(1, i-s.limit)
		diagonal, best := s.row[first-1], i
		s.row[first-1] = i
		for j := first; j <= min(len(s.word), i+s.limit); j++ {
			if s.word[j-1] != r {
				diagonal++
			}
			diagonal, s.row[j] = s.row[j], min(diagonal, s.row[j]+1, s.row[j-1]+1)
			best = min(best, s.row[j])
		}
		if best > s.limit {
			return false
		}
	}
	return s.row[len(s.word)] <= s.limit
}

// MatchWildcard reports whether word matches pattern, in which ? is one character, * any number of
// them, and a backslash escapes. It asks giveUp whenever it backtracks.
func MatchWildcard(pattern string, word []byte, giveUp func() bool) bool {
	p, w := 0, 0
	star, resume := -1, 0
	for w < len(word) || p < len(pattern) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			star, resume = p, w
			continue
		}
		if p < len(pattern) && w < len(word) {
			if pattern[p] == '?' {
				_, n := utf8.DecodeRune(word[w:])
				p, w = p+1, w+n
				continue
			}
			if pattern[p] == '\\' && p+1 < len(pattern) {
				p++
			}
			if pattern[p] == word[w] {
				p, w = p+1, w+1
				continue
			}
		}
		if star < 0 || resume == len(word) || giveUp() {
			return false
		}
		_, n := utf8.DecodeRune(word[resume:])
		resume += n
		p, w = star, resume
	}
	return true
}
