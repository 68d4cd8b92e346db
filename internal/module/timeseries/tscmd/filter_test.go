package tscmd

import (
	"bytes"
	"slices"
	"testing"
)

// A matcher is refused, or has a name and values that a binary search can find.
func FuzzFilter(f *testing.F) {
	f.Add([]byte("l=v l!=(a,b,a) m= m!= n=() o==(x"))
	f.Fuzz(func(t *testing.T, line []byte) {
		for word := range bytes.SplitSeq(line, []byte(" ")) {
			parsed, _ := parseFilter([][]byte{[]byte("l=v"), word})
			for _, m := range parsed.matchers {
				if len(m.name) == 0 || !slices.IsSortedFunc(m.values, bytes.Compare) {
					t.Errorf("%q is parsed as %+v, want a name and sorted values", word, m)
				}
			}
		}
	})
}
