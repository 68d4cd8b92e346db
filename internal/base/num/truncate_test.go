package num

import (
	"math"
	"testing"
)

func TestToInt64(t *testing.T) {
	for f, want := range map[float64]int64{
		1.9: 1, -1.9: -1, 1<<63 - 1024: 1<<63 - 1024, -1 << 63: math.MinInt64,
		1 << 63: math.MinInt64, -1e20: math.MinInt64, math.Inf(1): math.MinInt64, math.NaN(): math.MinInt64,
	} {
		if got := ToInt64(f); got != want {
			t.Errorf("ToInt64(%v) = %d, want %d", f, got, want)
		}
	}
}
