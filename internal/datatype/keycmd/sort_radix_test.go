package keycmd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/ds/handle"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/ds/radixsort"
)

// TestSort compares the radix sort for many keys with the comparison sort for few.
func TestSort(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := sorter{
			alpha: rapid.Bool().Draw(t, "alpha"), desc: rapid.Bool().Draw(t, "desc"),
			store: rapid.Bool().Draw(t, "store"),
		}
		prefix := strings.Repeat("p", rapid.SampledFrom([]int{0, 3, 8, 30, 200}).Draw(t, "prefix"))
		if !s.alpha {
			prefix = ""
		}
		n := rapid.IntRange(1, 3*radixsort.MinItems).Draw(t, "n")
		most := rapid.SampledFrom([]int{1, 5, 1000, 1 << 50}).Draw(t, "most")
		for range n {
			v := rapid.IntRange(-most, most).Draw(t, "v")
			text := fmt.Sprint(prefix, v)
			if s.alpha && v%7 == 0 {
				text = prefix + strings.Repeat("\x00", v%5*v%5)
			}
			s.add(listpack.TextEntry([]byte(text)))
		}
		s.computeRanks()
		if s.alpha {
			for i := range s.elems {
				if i%11 == 10 {
					s.setWord(i, handle.None)
					s.keys[i].Key = s.wordRank(i, 0)
				}
			}
		}
		want := slices.Clone(s.keys)
		slices.SortStableFunc(want, s.compare)
		s.sort(s.keys, 0)
		for i, k := range s.keys {
			got, wanted := s.entries.Get(s.elems[k.Value]).Bytes(), s.entries.Get(s.elems[want[i].Value]).Bytes()
			if string(got) != string(wanted) {
				t.Fatalf("place %d: %q, want %q", i, got, wanted)
			}
		}
	})
}
