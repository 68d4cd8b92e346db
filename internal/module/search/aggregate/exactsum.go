package aggregate

import (
	"math"
	"math/big"
)

// exactSum adds numbers without rounding. The sum is high + low + rest. The two floats are enough for nearly all data,
// because low takes exactly what high loses to rounding. An infinity or NaN stays in high.
type exactSum struct {
	high, low float64
	rest      *big.Float // nil until low has to round too, or high would overflow
}

// exactBits is enough for the sum of 2^64 floats of any sizes.
const exactBits = 1074 + 1024 + 64

// twoSum returns the rounded sum and its exact error (Knuth, The Art of Computer Programming, volume 2, 4.2.2). The
// error is NaN if a number is not finite, or if a step overflows.
func twoSum(a, b float64) (sum, err float64) {
	sum = a + b
	partOfB := sum - a
	return sum, (a - (sum - partOfB)) + (b - partOfB)
}

func isFinite(x float64) bool { return x-x == 0 }

// add adds x to the sum, and charges p for any extra memory.
func (s *exactSum) add(p *Pipeline, x float64) {
	high, lost := twoSum(s.high, x)
	low, lostAgain := twoSum(s.low, lost)
	switch {
	case lostAgain == 0:
		s.high, s.low = high, low
	case !isFinite(x) || !isFinite(s.high):
		s.high = high
	default:
		const restBytes, restSteps = 1024, 16
		if s.rest == nil {
			s.rest = new(big.Float).SetPrec(exactBits)
			p.chargeUnpadded(restBytes)
		}
		p.source.Budget().Work(restSteps)
		s.rest.Add(s.rest, big.NewFloat(x))
	}
}

// over returns the sum divided by n. The sum may be too large for a float while the quotient is not.
func (s *exactSum) over(n float64) float64 {
	if s.rest == nil && isFinite(s.high+s.low) || !isFinite(s.high) {
		return (s.high + s.low) / n
	}
	whole := s.whole()
	if sum, _ := whole.Float64(); isFinite(sum) {
		return sum / n // round as above, so the result does not depend on the representation
	}
	quotient, _ := whole.Quo(whole, big.NewFloat(n)).Float64()
	return quotient
}

// whole returns the sum, which must be finite.
func (s *exactSum) whole() *big.Float {
	whole := new(big.Float).SetPrec(exactBits)
	whole.Add(big.NewFloat(s.high), big.NewFloat(s.low))
	if s.rest != nil {
		whole.Add(whole, s.rest)
	}
	return whole
}

// parts yields floats that add up to exactly the sum.
func (s *exactSum) parts(yield func(float64) bool) {
	if s.rest == nil || !isFinite(s.high) {
		_ = yield(s.high) && yield(s.low)
		return
	}
	for left := s.whole(); left.Sign() != 0; {
		part, _ := left.Float64()
		part = max(-math.MaxFloat64, min(part, math.MaxFloat64))
		if !yield(part) {
			return
		}
		left.Sub(left, big.NewFloat(part))
	}
}
