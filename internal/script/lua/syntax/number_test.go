package syntax

import (
	"math"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// TestParseNumberRounds checks that the fast path for short decimals gives exactly the same bits as strconv.
func TestParseNumberRounds(t *testing.T) {
	decimals := rapid.SliceOfN(rapid.StringMatching(`-?[0-9]{0,12}\.?[0-9]{0,12}`), 50, 50)
	rapid.Check(t, func(t *rapid.T) {
		for _, s := range decimals.Draw(t, "decimals") {
			want, err := strconv.ParseFloat(s, 64)
			if got, ok := ParseNumber(s); ok != (err == nil) || math.Float64bits(got) != math.Float64bits(want) {
				t.Fatalf("%q: got %v, %v; want %v, %v", s, got, ok, want, err)
			}
		}
	})
}
