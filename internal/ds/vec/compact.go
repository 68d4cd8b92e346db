package vec

import "math"

// compactLength is the length of a compact code's integers before rounding. It keeps each
// component within 16 bits, and each dot product within 32.
const compactLength = math.MaxInt16 - 1

// scaled is the trailer of a compact code.
type scaled struct {
	step    float32 // what a component of 1 stands for; NaN if the vector has no code
	squares int32   // the sum of the squared components
}

func (t *scaled) square() float64 { return float64(t.step) * float64(t.step) * float64(t.squares) }

// origin is the share of one code in its distances to others, for any metric.
type origin struct{ constant, perSquare, perDot float64 }

func (s *Space) origin(c Code) origin {
	t := trailer[scaled](s, c)
	if s.metric == L2 {
		return origin{t.square(), 1, 2 * float64(t.step)}
	}
	return origin{1, 0, float64(t.step)}
}

// distance takes the dot product of the two codes' integers. The conversions forbid fused
// operations, so that equal codes are at distance 0.
func (o origin) distance(dot float64, to *scaled) float64 {
	return o.constant + float64(o.perSquare*to.square()) - float64(o.perDot*float64(to.step)*dot)
}

// Compact is the space of vectors with 1 to MaxDim components of Float32, stored in half
// the memory: as 16-bit integers with a common factor. Its distances have about four
// correct digits; see Bounds.
func Compact(m Metric, dim int) Space { return newSpace(compact, int16Type, m, dim) }

func (s *Space) encodeCompact(c Code, v []byte) {
	const smallestNormal = 0x1p-126
	t, length := trailer[scaled](s, c), lengthOf(v)
	if math.IsNaN(length) || math.IsInf(length, 0) || length == 0 && s.metric == Cosine {
		t.step = float32(math.NaN())
		return
	}
	t.step = max(float32(length/compactLength), smallestNormal)
	xs, factor := view[int16](c, 2*s.dim), 1/float64(t.step)
	for i := range xs {
		xs[i] = int16(math.RoundToEven(float64(float32At(v, i)) * factor))
	}
	t.squares = int32(s.dot(c, c, s.size))
	if s.metric == Cosine {
		t.step = float32(1 / math.Sqrt(float64(t.squares)))
	}
}

// Bounds encloses the distance that the Exact space gives for the vectors behind two
// codes, whose Distance is d. Unless s is Compact, both bounds are d.
func (s *Space) Bounds(d float64, a, b Code) (low, high float64) {
	if s.form != compact {
		return d, d
	}
	// Each component is off by half a step at most. The rest covers float32 arithmetic.
	steps := 0.55 * math.Sqrt(float64(s.dim))
	x, y := float64(trailer[scaled](s, a).step), float64(trailer[scaled](s, b).step)
	slack := 2*steps*compactLength*x*y + 0x1p-22
	if s.metric == L2 {
		off := steps * (x + y)
		slack = off * (2*math.Sqrt(math.Abs(d)) + off)
	}
	return d - slack, d + slack
}
