package series

import "math"

// These are the running statistics that buckets and reductions share. None of them takes NaN. Their results do not
// depend on how the values are divided among the calls.

// extremes is the lowest and the highest value.
type extremes struct{ low, high float64 }

func (e *extremes) add(v float64, isFirst bool) {
	if v < e.low || isFirst {
		e.low = v
	}
	if v > e.high || isFirst {
		e.high = v
	}
}

// total is a sum that survives cancellation and overflow.
type total struct {
	sum    compensated // the sum, multiplied by scale()
	shrunk bool
}

// shrunkScale is the factor by which a total is scaled down so that no sum or area overflows. It is a power of two, so
// scaling loses no precision.
const shrunkScale = 0x1p-200

func (t *total) scale() float64 {
	if t.shrunk {
		return shrunkScale
	}
	return 1
}

func (t *total) shrink() {
	if !t.shrunk {
		*t = total{t.sum.times(shrunkScale), true}
	}
}

func (t *total) add(v float64) {
	sum := t.sum.add(v)
	if t.shrunk || !sum.finite() {
		t.shrink()
		sum = t.sum.add(v * shrunkScale)
	}
	t.sum = sum
}

// tryAll is the fast way to add values. It adds none if they overflow, or if one of them is NaN.
func (t *total) tryAll(samples []Sample) bool {
	sum := t.sum
	for _, s := range samples {
		sum = sum.add(s.Value)
	}
	if t.shrunk || !sum.finite() {
		return false
	}
	t.sum = sum
	return true
}

// over divides the sum.
func (t *total) over(divisor float64) float64 {
	quotient := t.sum.over(divisor)
	if t.shrunk {
		return quotient.rounded() / shrunkScale
	}
	return quotient.result()
}

func (t *total) value() float64 { return t.over(1) }

// spread yields the variance by the algorithm of shifted data (Chan, Golub and LeVeque, 1983). It adds up distances
// from the first value, so a large mean cannot swamp a small variance. Unlike Welford's, it does not divide.
type spread struct {
	origin       float64
	scale        float64     // factor that keeps the squared distances in range; 0 before the first value
	sum, squares compensated // sums of the scaled distances from origin, and of their squares
}

const (
	maxDistance = 0x1p440 // neither its square nor that of its inverse comes near the limits of a float64
	scaleStep   = 0x1p600
)

func (s *spread) add(samples []Sample) {
	if s.scale == 0 {
		s.origin, s.scale = samples[0].Value, 1
	}
	sum, squares := s.sum, s.squares
	for _, x := range samples {
		d := s.distance(x.Value)
		size := math.Abs(d)
		if size > maxDistance || size < 1/maxDistance && size != 0 {
			s.sum, s.squares = sum, squares
			s.fit(x.Value)
			sum, squares, d = s.sum, s.squares, s.distance(x.Value)
		}
		sum = sum.add(d)
		squares = squares.plus(exact(d).times(d))
	}
	s.sum, s.squares = sum, squares
}

func (s *spread) distance(v float64) float64 { return float64(v*s.scale) - float64(s.origin*s.scale) }

// fit changes the scale for a value whose distance is huge or tiny. A tiny one matters only if it is the first.
func (s *spread) fit(v float64) {
	if s.squares.plain == 0 && math.Abs(s.distance(v)) < 1 {
		s.scale = scaleStep
	}
	for math.Abs(s.distance(v)) > maxDistance && s.scale >= 1 {
		s.scale /= scaleStep
		s.sum = s.sum.over(scaleStep)
		s.squares = s.squares.over(scaleStep).over(scaleStep)
	}
}

// value is the variance or the standard deviation of the n values, as kind says.
func (s *spread) value(kind Aggregator, n float64) float64 {
	divisor := n
	if kind == VarS || kind == StdS {
		divisor = max(1, n-1) // Bessel's correction
	}
	deviations := s.squares.minus(s.sum.squared().over(n))
	variance := max(0, deviations.over(divisor).rounded())
	if kind == StdP || kind == StdS {
		return math.Sqrt(variance) / s.scale
	}
	return variance / s.scale / s.scale
}
