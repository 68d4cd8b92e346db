package arraycmd_test

import (
	"fmt"
	"math"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// An integer with an exponent is stored as a text, so that all of its arithmetic is done in long doubles.
func TestOperationsOnIntegersEqualThoseOnTexts(t *testing.T) {
	r := newRig(t)
	anyInteger := rapid.OneOf(rapid.Int64(), rapid.SampledFrom([]int64{0, math.MinInt64, math.MaxInt64, -1}))
	rapid.Check(t, func(t *rapid.T) {
		r.Line("del integers texts")
		for _, n := range rapid.SliceOfN(anyInteger, 1, 100).Draw(t, "integers") {
			integer := strconv.FormatInt(n, 10)
			text := integer + "e0"
			if rapid.IntRange(0, 30).Draw(t, "fraction") == 0 {
				integer, text = "0.25", "0.25"
			}
			r.Do("arinsert", "integers", integer)
			r.Do("arinsert", "texts", text)
		}
		span := fmt.Sprint(rapid.IntRange(0, 120).Draw(t, "from"), rapid.IntRange(0, 120).Draw(t, "to"), " ")
		for _, op := range []string{"sum", "min", "max", "and", "or", "xor"} {
			if got, want := r.Line("arop integers "+span+op), r.Line("arop texts "+span+op); got != want {
				t.Fatalf("%s = %q, want %q", op, got, want)
			}
		}
	})
}
