// Package spelling guesses which name a person meant to type.
package spelling

import "strings"

// Closest returns the first name with the smallest edit distance to word, ignoring case. It allows one edit per four
// bytes of word, but at least one and at most three. It returns "" if no name is that close.
func Closest(word string, names []string) (closest string) {
	word = strings.ToLower(word)
	allowed := min(max(len(word)/4, 1), 3)
	for _, name := range names {
		if max(len(name)-len(word), len(word)-len(name)) > allowed {
			continue
		}
		if edits := distance(word, strings.ToLower(name)); edits <= allowed {
			closest = name
			allowed = edits - 1
		}
	}
	return closest
}

// distance is the optimal string alignment distance: an edit inserts, deletes or replaces a byte, or swaps two
// neighbours. d[i][j] is the distance between a[:i] and b[:j].
func distance(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			default:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
			}
			if swapped := i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]; swapped {
				d[i][j] = min(d[i][j], 1+d[i-2][j-2])
			}
		}
	}
	return d[len(a)][len(b)]
}
