package collector

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/module/search/document"
	"sigrun/internal/testkit"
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
			text = fmt.Appendf(text[:0], "%02d%.*s", scores[id], int(scores[id]%3), "..") // of several lengths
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

func TestHitsThatEachComeFirstNeedNoMemory(t *testing.T) {
	top, id := NewTopN(10, Order{Descending: true}, nil), uint64(1000)
	var text []byte
	collect := func() {
		id++
		text = strconv.AppendUint(text[:0], id, 10)
		top.Collect(Hit{id, document.TextValue(text)})
	}
	for range 10 {
		collect()
	}
	testkit.Allocs(t, 0, collect)
	collect()
	for i, h := range top.Sorted() {
		if want := id - uint64(i); h.ID != want || string(h.Key.Bytes) != fmt.Sprint(want) {
			t.Errorf("hit %d is %d with the key %s, want %d for both", i, h.ID, h.Key.Bytes, want)
		}
	}
}
