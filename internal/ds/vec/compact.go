package vec

import "math"

// A Compact space uses scalar quantization. It scales each vector to the same length, compactLength, and rounds the
// components to integers. The trailer keeps the factor that scales them back.

// compactLength keeps each component within 16 bits, and each dot product within 32.
const compactLength = math.MaxInt16 - 1

type compactTrailer struct {
	step    float32 // what a component of 1 stands for; NaN if the vector cannot be scaled
	squares int32   // the sum of the squared components
}

// square is the squared length of the vector.
func (t *compactTrailer) square() float64 {
	return float64(t.step) * float64(t.step) * float64(t.squares)
}

// origin holds the terms that all distances from one code a have in common. One formula then serves every metric:
//
//	L2           |a|² + |b|² - 2 a·b
//	IP, Cosine      1        -   a·b
type origin struct{ constant, perSquare, perDot float64 }

func (s *Space) origin(a Code) origin {
	t := trailer[compactTrailer](s, a)
	if s.metric == L2 {
		return origin{constant: t.square(), perSquare: 1, perDot: 2 * float64(t.step)}
	}
	return origin{constant: 1, perDot: float64(t.step)}
}

// distance takes the dot product of the two codes' integers. The conversions forbid fused operations, so that equal
// codes are at distance 0.
func (o origin) distance(dot float64, b *compactTrailer) float64 {
	return o.constant + float64(o.perSquare*b.square()) - float64(o.perDot*float64(b.step)*dot)
}

// Compact is the space of vectors with 1 to MaxDim components of Float32, stored in half
// the memory: as 16-bit integers with a common factor. Its distances have about four
// correct digits; see Bounds.
func Compact(m Metric, dim int) Space { return newSpace(compact, int16Type, m, dim) }

// smallestNormal is the smallest normal float32, and the minimum quantization step.
const smallestNormal = 0x1p-126

// canScale reports whether a vector can be quantized, given its length or its largest magnitude.
func (s *Space) canScale(size float64) bool {
	hasNoDirection := size == 0 && s.metric == Cosine
	return !math.IsNaN(size) && !math.IsInf(size, 0) && !hasNoDirection
}

func (s *Space) encodeCompact(c Code, v []byte) {
	t := trailer[compactTrailer](s, c)
	length := lengthOf(v)
	if !s.canScale(length) {
		t.step = float32(math.NaN())
		return
	}

	t.step = max(float32(length/compactLength), smallestNormal)
	factor := 1 / float64(t.step)
	components := view[int16](c, s.dim*int16Type.Size())
	for i := range components {
		scaled := float64(float32At(v, i)) * factor
		components[i] = int16(math.RoundToEven(scaled))
	}
	s.finishCompact(c)
}

// finishCompact completes the trailer of a code that has its components and its step.
func (s *Space) finishCompact(c Code) {
	t := trailer[compactTrailer](s, c)
	t.squares = int32(s.dot(c, c, s.size))
	if s.metric == Cosine { // the rounded vector gets length 1
		t.step = float32(1 / math.Sqrt(float64(t.squares)))
	}
}
