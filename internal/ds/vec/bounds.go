package vec

import "math"

const (
	componentError = 0.55    // in quantization steps: 0.5 from rounding, plus a margin for float32 arithmetic
	resultError    = 0x1p-22 // rounding error of 1 - dot product in float32
)

// Bounds computes error bounds for distances from one quantized code: how far they can be from the distances of the
// original vectors.
type Bounds struct {
	space          *Space
	errorPerStep   float64 // maximum length of the error vector, in quantization steps
	length, radius float64 // the code's vector length and maximum quantization error
}

// Bounds returns the error bounds for distances from code a.
func (s *Space) Bounds(a Code) Bounds {
	b := Bounds{space: s, errorPerStep: componentError * math.Sqrt(float64(s.dim))}
	if s.form == compact || s.form == twoLevel {
		b.length, b.radius = b.extent(a)
	}
	return b
}

// extent returns the length of the quantized vector c, and its maximum distance from the original vector.
func (b *Bounds) extent(c Code) (length, radius float64) {
	s := b.space
	if s.typ == int16Type {
		step := float64(trailer[compactTrailer](s, c).step)
		return compactLength * step, b.errorPerStep * step
	}

	var step float64
	switch {
	case s.form == compact && s.metric == Cosine:
		length, step = 1, float64(trailer[compactTrailer](s, c).step)
	case s.form == compact:
		length, step = math.Sqrt(s.square(c)), float64(trailer[compactTrailer](s, c).step)
	case s.metric == Cosine:
		length, step = 1, 1/math.Sqrt(*trailer[float64](s, c))
	default:
		length, step = math.Sqrt(s.square(c)), s.fineStep(c)
	}
	// The margin for float32 arithmetic has to grow with the length, and these steps can be far smaller than that.
	return length, b.errorPerStep * max(step, length*(1.0/compactLength))
}

// Around takes the Distance d of code c. It returns an interval that contains the distance of the two vectors. Unless
// the space is Compact, TwoLevel or Coarse, both bounds are d.
func (b *Bounds) Around(d float64, c Code) (low, high float64) {
	if form := b.space.form; form != compact && form != twoLevel {
		return d, d
	}
	length, radius := b.extent(c)

	var slack float64
	if b.space.metric == L2 {
		// By the triangle inequality, the root of d is off by no more than both errors together.
		rootError := b.radius + radius
		slack = rootError * (2*math.Sqrt(math.Abs(d)) + rootError)
	} else {
		// By the Cauchy-Schwarz inequality, each error adds at most its length times that of the other vector.
		slack = b.radius*length + radius*b.length + b.radius*radius + resultError
	}
	return d - slack, d + slack
}
