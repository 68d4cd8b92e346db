package analysis

import "unicode/utf8"

// FuzzyMatcher finds the terms that are within a few edits of one word. It is not safe for concurrent use.
type FuzzyMatcher struct {
	word     []rune
	maxEdits int
	row      []int
}

// NewFuzzyMatcher returns a matcher that allows maxEdits insertions, deletions or substitutions of characters.
func NewFuzzyMatcher(word string, maxEdits int) *FuzzyMatcher {
	runes := []rune(word)
	return &FuzzyMatcher{word: runes, maxEdits: maxEdits, row: make([]int, len(runes)+1)}
}

// Matches reports whether the Levenshtein distance between the word and term is within the limit.
//
// It fills the usual matrix row by row (Wagner and Fischer, 1974): after i characters of term, row[j] is their distance
// from the first j characters of the word. A cell that is more than maxEdits off the diagonal exceeds the limit in any
// case, so only the band around the diagonal is computed (Ukkonen, 1985). That takes linear time.
func (m *FuzzyMatcher) Matches(term []byte) bool {
	if longer := utf8.RuneCount(term) - len(m.word); max(longer, -longer) > m.maxEdits {
		return false
	}

	row := m.row
	for j := range row {
		row[j] = j
	}
	for i := 1; len(term) > 0; i++ {
		r, size := utf8.DecodeRune(term)
		term = term[size:]

		first := max(1, i-m.maxEdits)
		last := min(len(m.word), i+m.maxEdits)
		diagonal := row[first-1]
		row[first-1] = i
		best := i
		for j := first; j <= last; j++ {
			substitution := diagonal
			if m.word[j-1] != r {
				substitution++
			}
			diagonal = row[j]
			row[j] = min(substitution, row[j]+1, row[j-1]+1)
			best = min(best, row[j])
		}
		if best > m.maxEdits { // no later row can be lower
			return false
		}
	}
	return row[len(m.word)] <= m.maxEdits
}
