package num

import (
	"math"
	"math/big"
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
)

// TestShortestAgainstGrisu2 compares shortest with the method as it is published, which takes one digit at a time.
func TestShortestAgainstGrisu2(t *testing.T) {
	check := func(f float64) {
		if f == 0 || f > math.MaxFloat64 || f != f {
			return
		}
		digits, exp := shortest(f)
		if want, wantExp := grisu2(f); strconv.FormatUint(digits, 10) != want || exp != wantExp {
			t.Fatalf("%x: got %de%d, want %se%d", f, digits, exp, want, wantExp)
		}
	}
	r := rng.New(2)
	for range 300_000 {
		check(math.Float64frombits(r.Uint64() >> 1))
		check(math.Float64frombits(r.Uint64() >> r.Uint64n(64) >> 12)) // subnormal
		check(r.Float64())
		check(float64(r.Uint64()>>r.Uint64n(64)) * math.Pow10(int(r.Uint64n(60))-30))
		check(float64(r.Uint64()>>r.Uint64n(64)) / math.Pow10(int(r.Uint64n(20))))
	}
	for exp := -1074; exp < 1024; exp++ {
		for _, f := range []float64{math.Ldexp(1, exp), math.Pow10(exp)} {
			check(math.Nextafter(f, 0))
			check(f)
			check(math.Nextafter(f, math.Inf(1)))
		}
	}
}

// TestBounds checks the midpoints with exact arithmetic.
func TestBounds(t *testing.T) {
	for _, f := range []float64{5e-324, 1.5e-323, 1e-310, 0.1, 1, math.Nextafter(1, 0), 3, 1 << 60, 1e300} {
		value, lower, upper := bounds(f)
		neighbours := map[diyFloat]float64{value: f, lower: math.Nextafter(f, 0), upper: math.Nextafter(f, 2*f)}
		for got, neighbour := range neighbours {
			sum := new(big.Float).SetPrec(64).Add(big.NewFloat(f), big.NewFloat(neighbour))
			twice := new(big.Float).SetMantExp(new(big.Float).SetUint64(got.frac), got.exp+1)
			if twice.Cmp(sum) != 0 || got.exp != upper.exp || upper.frac>>63 == 0 {
				t.Errorf("%v is not halfway from %v to %v", got, f, neighbour)
			}
		}
	}
}

func grisu2(f float64) (digits string, exp int) {
	value, lower, upper := bounds(f)
	p, k := scale(upper.exp)
	value, lower, upper = value.mul(p), lower.mul(p), upper.mul(p)
	lower.frac++
	upper.frac--
	g := generator{gap: upper.frac - lower.frac, toValue: upper.frac - value.frac}
	exp = g.run(upper)
	return string(g.digits[:g.n]), exp - k
}

// generator holds the state of Grisu2's digit generation.
type generator struct {
	digits  [18]byte
	n       int    // digits written
	gap     uint64 // distance between the lower and the upper bound
	toValue uint64 // distance from the upper bound down to the value
}

// run writes the digits of upper that are needed and returns their exponent.
func (g *generator) run(upper diyFloat) (exp int) {
	shift := -upper.exp
	one := uint64(1) << shift
	whole, part := upper.frac>>shift, upper.frac&(one-1)
	for exp = 9; exp >= 0; exp-- {
		div := pow10[exp]
		g.put(whole / div)
		whole %= div
		if rest := whole<<shift + part; rest <= g.gap {
			g.round(g.gap, rest, div<<shift, g.toValue)
			return exp
		}
	}
	for unit := uint64(10); ; unit *= 10 {
		part *= 10
		g.gap *= 10
		g.put(part >> shift)
		part &= one - 1
		if part < g.gap {
			g.round(g.gap, part, one, g.toValue*unit)
			return exp
		}
		exp--
	}
}

// put writes a digit; zeros in front are dropped.
func (g *generator) put(d uint64) {
	if d != 0 || g.n > 0 {
		g.digits[g.n] = byte('0' + d)
		g.n++
	}
}

// round decrements the last digit as long as that brings the number nearer to the value and keeps it within the bounds.
// rest is the distance from the number to the upper bound, and unit is the weight of the last digit.
func (g *generator) round(gap, rest, unit, toValue uint64) {
	for rest < toValue && gap-rest >= unit && (rest+unit < toValue || toValue-rest > rest+unit-toValue) {
		g.digits[g.n-1]--
		rest += unit
	}
}
