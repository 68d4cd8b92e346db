package sketch

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestWeightedSumsAgainstBigIntegers(t *testing.T) {
	anyCount := rapid.OneOf(rapid.Uint32Range(0, 3), rapid.Just[uint32](MaxCount))
	anyWeight := rapid.OneOf(rapid.Int64Range(-1, 2), rapid.Int64(), rapid.Just[int64](math.MaxInt32/2))
	rapid.Check(t, func(t *rapid.T) {
		weights := rapid.SliceOfN(anyWeight, 1, 3).Draw(t, "weights")
		arrays, want := make([][]byte, len(weights)), make([]big.Int, 2)
		for s, weight := range weights {
			for i := range want {
				count := anyCount.Draw(t, "count")
				arrays[s] = le.AppendUint32(arrays[s], count)
				want[i].Add(&want[i], new(big.Int).Mul(big.NewInt(int64(count)), big.NewInt(weight)))
			}
		}
		fits := min(want[0].Sign(), want[1].Sign()) >= 0 && max(want[0].BitLen(), want[1].BitLen()) <= 32
		got := make([]int64, len(want))
		valid := weightedSums(got, arrays, 0, weights)
		if valid != fits || fits && !slices.Equal(got, []int64{want[0].Int64(), want[1].Int64()}) {
			t.Fatalf("got %v, want %v %v, valid = %t", got, &want[0], &want[1], fits)
		}
	})
}

func TestCentroidsAreSortedStably(t *testing.T) {
	byMean := func(a, b Centroid) int { return cmp.Compare(a.Mean, b.Mean) }
	rapid.Check(t, func(t *rapid.T) {
		var all []Centroid
		for i, mean := range rapid.SliceOf(rapid.IntRange(0, 9)).Draw(t, "old") {
			all = append(all, Centroid{float64(mean), float64(2 + i)})
		}
		if rapid.Bool().Draw(t, "sorted") {
			slices.SortStableFunc(all, byMean)
		}
		for _, mean := range rapid.SliceOf(rapid.IntRange(0, 9)).Draw(t, "new") {
			all = append(all, Centroid{float64(mean), 1})
		}
		want := slices.SortedStableFunc(slices.Values(all), byMean)
		sortStably(all)
		if !slices.Equal(all, want) {
			t.Fatalf("got %v, want %v", all, want)
		}
	})
}
