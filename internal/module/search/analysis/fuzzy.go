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
	matches, _ := m.Compare(term)
	return matches
}

// Compare is like Matches. It also returns the length of a prefix of term with which no matching term begins, or 0.
func (m *FuzzyMatcher) Compare(term []byte) (matches bool, hopeless int) {
	row := m.row
	for j := range min(len(row), len(term)+m.maxEdits+1) { // the band does not get further
		row[j] = j
	}
	i, valid := 0, true
	for at := 0; at < len(term); {
		r, size := utf8.DecodeRune(term[at:])
		at, i = at+size, i+1
		valid = valid && r != utf8.RuneError // other bytes behind it might complete the character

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
			if !valid {
				return false, 0
			}
			return false, at
		}
	}
	return len(m.word)-i <= m.maxEdits && row[len(m.word)] <= m.maxEdits, 0
}
