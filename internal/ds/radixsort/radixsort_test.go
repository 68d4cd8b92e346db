package radixsort

import (
	"cmp"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

// TestSort compares Sort with a stable sort. The masks leave some bytes equal in all keys, so Sort skips them.
func TestSort(t *testing.T) {
	src := rng.New(1)
	for _, mask := range []uint64{0, 0x0f, 0xff00ff, 0xff << 56, 1<<64 - 1} {
		for _, n := range []int{1, 2, 1000} {
			items := make([]Item[int], n)
			for i := range items {
				items[i] = Item[int]{src.Uint64() & mask, i}
			}
			want := slices.Clone(items)
			slices.SortStableFunc(want, func(a, b Item[int]) int { return cmp.Compare(a.Key, b.Key) })
			Sort(items, make([]Item[int], n))
			if !slices.Equal(items, want) {
				t.Errorf("%d keys with the mask %#x are out of order", n, mask)
			}
		}
	}
}
