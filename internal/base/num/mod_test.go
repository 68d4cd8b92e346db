package num

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func TestModOfWholeNumbers(t *testing.T) {
	whole := rapid.Map(rapid.Int64(), func(n int64) float64 { return float64(n) })
	rapid.Check(t, func(t *rapid.T) {
		x, y := whole.Draw(t, "x"), whole.Draw(t, "y")
		if got, want := Mod(x, y), math.Mod(x, y); y != 0 && math.Float64bits(got) != math.Float64bits(want) {
			t.Fatalf("Mod(%v, %v) = %v, want %v", x, y, got, want)
		}
	})
}
