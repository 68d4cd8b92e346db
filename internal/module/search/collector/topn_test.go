package collector

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/module/search/document"
)

func idsOf(hits []Hit) (ids []uint64) {
	for _, h := range hits {
		ids = append(ids, h.ID)
	}
	return ids
}

func TestAgainstSorting(t *testing.T) {
	random := rng.New(1)
	for _, n := range []int{1, 10, maxSorted, maxSorted + 1, 100, 999} {
		byScore, byText := NewTopN(n, Order{}, nil), NewTopN(n, Order{Descending: true}, nil)
		scores := map[uint64]uint64{}
		var text []byte // reused, so the collector has to copy the sort key
		for i := range uint64(500) {
			id := i * 7 % 500 // in no order
			scores[id] = random.Uint64n(50)
			byScore.CollectScore(id, float64(scores[id]))
			text = fmt.Appendf(text[:0], "%02d", scores[id])
			byText.Collect(Hit{id, document.TextValue(text)})
		}

		// Equal scores go by ascending id, and equal texts in the direction of the order.
		for top, idOrder := range map[*TopN]int{&byScore: 1, &byText: -1} {
			want := slices.SortedFunc(maps.Keys(scores), func(a, b uint64) int {
				return cmp.Or(cmp.Compare(scores[b], scores[a]), idOrder*cmp.Compare(a, b))
			})
			if got, want := idsOf(top.Sorted()), want[:min(n, len(want))]; !slices.Equal(got, want) {
				t.Errorf("the best %d are %v, want %v", n, got, want)
			}
		}
	}
}

func TestHitsWithoutAKeyComeLast(t *testing.T) {
	keys := []document.Value{{}, document.NumberValue(2), document.NumberValue(1)}
	for descending, want := range map[bool][]uint64{false: {2, 1, 0}, true: {1, 2, 0}} {
		top := NewTopN(len(keys), Order{descending}, nil)
		for id, key := range keys {
			top.Collect(Hit{uint64(id), key})
		}
		if got := idsOf(top.Sorted()); !slices.Equal(got, want) {
			t.Errorf("descending %t: got %v, want %v", descending, got, want)
		}
	}
}
