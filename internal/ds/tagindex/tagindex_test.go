package tagindex

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
)

func candidates(x *Index, clauses [][]uint64) (keys []string) {
	x.Candidates(clauses, func(key string) bool {
		keys = append(keys, key)
		return true
	})
	slices.Sort(keys)
	return keys
}

// Each visit changes other keys, so often that the index is compacted several times.
func TestCandidatesSurviveChanges(t *testing.T) {
	for _, clauses := range [][][]uint64{nil, {{0, 1}}} {
		x := New()
		for key := range byte(100) {
			x.Set([]byte{key}, []uint64{uint64(key / 50)})
		}
		var visits [100]int
		x.Candidates(clauses, func(key string) bool {
			visits[key[0]]++
			for odd := byte(1); odd < 100; odd += 2 {
				x.Set([]byte{odd}, []uint64{uint64(odd / 50)})
			}
			return true
		})
		for even := 0; even < 100; even += 2 {
			if visits[even] != 1 {
				t.Fatalf("%v: key %d was visited %d times, want 1", clauses, even, visits[even])
			}
		}
	}
}

func TestAgainstModel(t *testing.T) {
	var model [40][]uint64
	x, r := New(), rng.New(1)
	for range 3000 {
		key, tag := r.Uint64n(40), r.Uint64n(9)
		model[key] = []uint64{r.Uint64n(9), r.Uint64n(9)}[r.Uint64n(3):]
		x.Set([]byte{byte(key)}, slices.Clone(model[key]))
		var got, want [40]int
		for _, key := range candidates(x, [][]uint64{{tag}}) {
			got[key[0]]++
		}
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
		t.Errorf("Size without keys = %d, want 0", x.Size())
	}
}

func TestCandidatesFollowTheRarestClause(t *testing.T) {
	const common, rare = 1, 2
	x := New()
	x.Set([]byte("a"), []uint64{common})
	x.Set([]byte("b"), []uint64{common, rare})
	for want, clauses := range map[string][][]uint64{"b": {{common}, {rare}}, "ab": nil, "": {{common}, {}}} {
		got := candidates(x, clauses)
		if strings.Join(got, "") != want {
			t.Errorf("%v: got %q, want %q", clauses, got, want)
		}
	}
}
