package vec

import (
	"math"
	"unsafe"
)

// A TwoLevel space quantizes twice. It rounds each component to 8 bits, on a scale on which the vector's largest one is
// ±127. It then rounds what is left to 8 more bits, on a scale that is 256 times as fine. Each vector has its own
// scale, so there is nothing to train, and nothing that new data could outgrow. The idea is that of LVQ (Aguerrebere et
// al., "Similarity Search in the Blink of an Eye with Compressed Indices", 2023).
//
//	+-------------+---------+-----------+---------+
//	| coarse part | trailer | residuals | trailer |
//	+-------------+---------+-----------+---------+
//
// The first half is a code of its own, in the Coarse space. The second trailer is the sum of the squares of the whole
// components, 256 × coarse + residual, as a float64.

// residualSteps is how many steps of the residuals make one of the coarse part.
const residualSteps = 256

// TwoLevel is a Compact space whose codes begin with a coarse code of 8 bits for each component. A search that reads
// only those loads half as much memory. Measuring whole codes takes more arithmetic than in a Compact space.
func TwoLevel(m Metric, dim int) Space {
	coarse := newSpace(compact, Int8, m, dim)
	k := kernelsFor(dim, coarse.size)
	s := Space{
		sum: k.twoLevel, batch: k.twoLevels, coarse: &coarse,
		size: coarse.CodeSize() + coarse.size, dim: dim, form: twoLevel, typ: Int8, metric: m,
	}
	if s.sum == nil {
		s.sum = twoLevelDot(coarse.dot)
	}
	return s
}

// Coarse returns the space of the first halves of the codes if s is TwoLevel, and otherwise nil. It cannot encode. Its
// distances have about two correct digits; see Bounds.
func (s *Space) Coarse() *Space { return s.coarse }

// twoLevelDot builds the dot product kernel for TwoLevel codes from the kernel for Int8. The new kernel's n includes
// the first trailer.
func twoLevelDot(dot kernel) kernel {
	return func(a, b *byte, n int) float64 {
		half := (n - trailerSize) / 2
		restA, restB := residuals(a, half), residuals(b, half)
		mixed := dot(a, restB, half) + dot(restA, b, half)
		return (dot(a, b, half)*residualSteps+mixed)*residualSteps + dot(restA, restB, half)
	}
}

// residuals returns the address of the residuals in a TwoLevel code whose coarse part has n bytes.
func residuals(c *byte, n int) *byte { return (*byte)(unsafe.Add(unsafe.Pointer(c), n+trailerSize)) }

func (s *Space) encodeTwoLevel(c Code, v []byte) {
	t := trailer[compactTrailer](s.coarse, c)
	largest := largestMagnitude(v)
	if !s.canScale(float64(largest)) {
		t.step = float32(math.NaN())
		return
	}

	t.step = max(largest/math.MaxInt8, smallestNormal)
	factor := residualSteps / float64(t.step)
	coarse, rest := view[int8](c, s.dim), view[int8](residuals(c, s.coarse.size), s.dim)
	for i := range coarse {
		whole := int(math.RoundToEven(float64(float32At(v, i)) * factor))
		rest[i] = int8(whole) // from -128 to 127, so that the coarse part is rounded to the nearest
		coarse[i] = int8((whole - int(rest[i])) >> 8)
	}
	s.coarse.finishCompact(c)
	*trailer[float64](s, c) = s.sum(c, c, s.size)
}

// largestMagnitude returns the largest absolute component of a Float32 vector, or NaN if any is NaN. It compares bit
// patterns, which sort like the floats once the sign is cleared.
func largestMagnitude(v []byte) float32 {
	const signBit = 1 << 31
	var largest uint32
	for ; len(v) >= float32Size; v = v[float32Size:] {
		largest = max(largest, le.Uint32(v)&^signBit)
	}
	return math.Float32frombits(largest)
}

// fineStep is what a residual of 1 stands for, unless the metric is Cosine.
func (s *Space) fineStep(c Code) float64 {
	return float64(trailer[compactTrailer](s.coarse, c).step) * (1.0 / residualSteps)
}

// twoLevelSquare is the squared length of a vector, unless the metric is Cosine.
func (s *Space) twoLevelSquare(c Code) float64 {
	step := s.fineStep(c)
	return float64(step * step * *trailer[float64](s, c))
}

// finishTwoLevel turns the dot products of whole components into distances. Equal codes are at distance 0 by L2 and
// Cosine.
func (s *Space) finishTwoLevel(dots []float64, a Code, codes []Code) {
	switch s.metric {
	case Cosine:
		aa := *trailer[float64](s, a)
		for i, b := range codes {
			dots[i] = 1 - dots[i]/math.Sqrt(aa**trailer[float64](s, b))
		}
	case IP:
		step := s.fineStep(a)
		for i, b := range codes {
			dots[i] = 1 - float64(step*s.fineStep(b)*dots[i])
		}
	default:
		step, aa := s.fineStep(a), s.twoLevelSquare(a)
		for i, b := range codes {
			dots[i] = aa + s.twoLevelSquare(b) - 2*float64(step*s.fineStep(b)*dots[i])
		}
	}
}
