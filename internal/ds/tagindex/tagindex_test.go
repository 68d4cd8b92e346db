package tagindex

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
)

func TestAgainstModel(t *testing.T) {
	var model [40][]uint64
	x, r := New(), rng.New(1)
	for range 3000 {
		key, tag := r.Uint64n(40), r.Uint64n(9)
		model[key] = []uint64{r.Uint64n(9), r.Uint64n(9)}[r.Uint64n(3):]
		x.Set([]byte{byte(key)}, slices.Clone(model[key]))
		var got, want [40]int
		x.Candidates([][]uint64{{tag}}, func(key string) { got[key[0]]++ })
		for key, tags := range model {
			if slices.Contains(tags, tag) {
				want[key] = 1
			}
		}
		if got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	for key := range model {
		x.Set([]byte{byte(key)}, nil)
	}
	if x.Size() != 0 {
		t.Errorf("%d bytes without keys", x.Size())
	}
}

func TestCandidatesFollowTheRarestClause(t *testing.T) {
	const common, rare = 1, 2
	x := New()
	x.Set([]byte("a"), []uint64{common})
	x.Set([]byte("b"), []uint64{common, rare})
	for want, clauses := range map[string][][]uint64{"b": {{common}, {rare}}, "ab": nil, "": {{common}, {}}} {
		var got []string
		x.Candidates(clauses, func(key string) { got = append(got, key) })
		slices.Sort(got)
		if strings.Join(got, "") != want {
			t.Errorf("%v: got %q, want %q", clauses, got, want)
		}
	}
}
