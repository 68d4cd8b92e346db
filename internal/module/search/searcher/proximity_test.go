package searcher

import (
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

// naiveNear tries every choice of one position from each list, after those that are chosen already.
func naiveNear(lists [][]int, slop int, chosen ...int) bool {
	if len(chosen) == len(lists) {
		width := slices.Max(chosen) - slices.Min(chosen)
		return width > 0 && width-(len(lists)-1) <= slop
	}
	return slices.ContainsFunc(lists[len(chosen)], func(position int) bool {
		return naiveNear(lists, slop, append(chosen, position)...)
	})
}

// The lists share positions, as those of the query "x (x|y)" do. A union may also have a position twice.
func TestNearInAnyOrderAgainstModel(t *testing.T) {
	chance := rng.New(1)
	below := func(n uint64) int { return int(chance.Uint64n(n)) }
	for range 5000 {
		lists := make([][]int, 2+below(2))
		for i := range lists {
			for range 1 + below(3) {
				lists[i] = append(lists[i], 1+below(9))
			}
			slices.Sort(lists[i])
		}
		slop := below(3)
		if got := nearInAnyOrder(slices.Clone(lists), slop, nil); got != naiveNear(lists, slop) {
			t.Fatalf("%v with a slop of %d: got %t, want %t", lists, slop, got, !got)
		}
	}
}
