package vec

import (
	"math"
	"slices"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Code is the 8-byte-aligned address of an encoded vector. Only its Space knows how long it is.
type Code *byte

// form says how a space stores vectors.
type form uint8

const (
	exact    form = iota // see Exact; the trailer is the squared length, as a float64
	compact              // see Compact and Space.Coarse; the trailer is a compactTrailer
	twoLevel             // see TwoLevel
	unit                 // see Unit, with NoQuant; the trailer is a Scale
	unitQ8               // see Unit, with Q8; the trailer is a Scale
	unitBits             // see Unit, with Binary; the trailer is a Scale
)

const trailerSize = 8

// Space is a way to store and compare vectors of one dimension. It never changes, so all
// goroutines may share it.
type Space struct {
	sum   kernel // the metric's kernel: dot product, L2 or Hamming
	dot   kernel
	batch batchKernel // batched version of sum, or nil

	coarse *Space // nil unless the form is twoLevel

	size   int // bytes of a code without its trailer
	dim    int
	form   form
	typ    Type // type of a code's components
	metric Metric
}

func newSpace(f form, t Type, m Metric, dim int) Space {
	size := (dim*t.Size() + padding - 1) &^ (padding - 1)
	k := kernelsFor(dim, size)
	s := Space{
		sum: k.dot[t], dot: k.dot[t], batch: k.dots[t],
		size: size, dim: dim, form: f, typ: t, metric: m,
	}
	if m == L2 && !t.integer() {
		s.sum = k.l2[t]
	}
	return s
}

// Exact is the space of vectors with 1 to MaxDim components of type t, stored in full. For Cosine, floats are
// normalized to length 1, so that the distance follows from one dot product.
func Exact(t Type, m Metric, dim int) Space { return newSpace(exact, t, m, dim) }

// Dim is the number of components.
func (s *Space) Dim() int { return s.dim }

// CodeSize is the number of bytes of a code, a multiple of 8.
func (s *Space) CodeSize() int { return s.size + trailerSize }

// Bytes is a view of code c.
func (s *Space) Bytes(c Code) []byte { return unsafe.Slice((*byte)(c), s.CodeSize()) }

// trailer is a view of the last 8 bytes of c. T has to fit the form of s.
func trailer[T any](s *Space, c Code) *T { return (*T)(unsafe.Add(unsafe.Pointer(c), s.size)) }

// Buffer holds one code at a time. The zero value is ready.
type Buffer struct{ words []uint64 }

// blank returns a zeroed code for space s, stored in b.
func (b *Buffer) blank(s *Space) Code {
	n := s.CodeSize() / 8
	b.words = slices.Grow(b.words[:0], n)[:n]
	clear(b.words)
	return Code(unsafe.Pointer(&b.words[0]))
}

// Encode returns the code of v, which has Dim components. The code is valid until b is used again.
func (s *Space) Encode(b *Buffer, v []byte) Code {
	c := b.blank(s)
	switch s.form {
	case exact:
		s.encodeExact(c, v)
	case compact:
		s.encodeCompact(c, v)
	case twoLevel:
		s.encodeTwoLevel(c, v)
	default:
		s.encodeUnit(c, v)
	}
	return c
}

// lengthOf is the Euclidean length of a vector of Float32.
func lengthOf(v []byte) float64 {
	sum := 0.0
	for i := range len(v) / float32Size {
		x := float64(float32At(v, i))
		sum += x * x
	}
	return math.Sqrt(sum)
}

func (s *Space) encodeExact(c Code, v []byte) {
	copy(s.Bytes(c), v)
	if s.metric == Cosine && !s.typ.integer() {
		s.normalize(c, v)
	}
	*trailer[float64](s, c) = s.dot(c, c, s.size)
}

// normalize scales the code c, which holds a copy of v, to length 1.
func (s *Space) normalize(c Code, v []byte) {
	if s.typ == Float32 {
		if fast := kernelsFor(s.dim, s.size).normalize; fast != nil {
			fast(c, s.size)
		} else {
			normalizeFloat32(c, s.size)
		}
		return
	}

	length := math.Sqrt(s.dot(c, c, s.size))
	dst := s.Bytes(c)[:0]
	for i := range s.dim {
		dst = s.typ.Append(dst, s.typ.At(v, i)/length)
	}
}

// Distance is the distance between two codes by the space's metric. Components that are
// not finite can make it NaN.
func (s *Space) Distance(a, b Code) float64 { return s.finish(s.sum(a, b, s.size), a, b) }

// sums runs the kernel on a and each code.
func (s *Space) sums(sums []float64, a Code, codes []Code) {
	if s.batch != nil {
		s.batch(sums, a, codes, s.size)
		return
	}

	const pairOfCacheLines = 128
	for i := -prefetchAhead; i < len(codes); i++ {
		if next := i + prefetchAhead; next < len(codes) {
			for offset := 0; offset <= min(s.size, prefetchBytes); offset += pairOfCacheLines {
				offheap.PrefetchPair(unsafe.Add(unsafe.Pointer(codes[next]), offset))
			}
		}
		if i >= 0 {
			sums[i] = s.sum(a, codes[i], s.size)
		}
	}
}

// Distances appends the Distance of each code from a. It is faster than a call of Distance for each: its loops are
// short, so the processor works on several codes at once.
func (s *Space) Distances(dst []float64, a Code, codes []Code) []float64 {
	old := len(dst)
	dst = slices.Grow(dst, len(codes))[:old+len(codes)]
	sums := dst[old:]
	s.sums(sums, a, codes)

	// The common forms inline finish, so that the terms that depend only on a are computed once.
	switch s.form {
	case compact:
		from := s.origin(a)
		for i, b := range codes {
			sums[i] = from.distance(sums[i], trailer[compactTrailer](s, b))
		}
	case twoLevel:
		s.finishTwoLevel(sums, a, codes)
	case unitQ8:
		from := trailer[Scale](s, a).step()
		for i, b := range codes {
			sums[i] = q8Distance(sums[i], from, trailer[Scale](s, b).step())
		}
	default:
		for i, b := range codes {
			sums[i] = s.finish(sums[i], a, b)
		}
	}
	return dst
}

// finish turns the result of the kernel into a distance.
func (s *Space) finish(sum float64, a, b Code) float64 {
	switch {
	case s.form == compact:
		return s.origin(a).distance(sum, trailer[compactTrailer](s, b))
	case s.form == twoLevel:
		sums := [1]float64{sum}
		s.finishTwoLevel(sums[:], a, []Code{b})
		return sums[0]
	case s.form == unitQ8:
		return q8Distance(sum, trailer[Scale](s, a).step(), trailer[Scale](s, b).step())
	case s.form == unitBits:
		return float64(float32(sum) * 2 / float32(s.dim))
	case s.typ.integer():
		return float64(s.integerDistance(sum, *trailer[float64](s, a), *trailer[float64](s, b)))
	case s.metric == L2:
		return sum
	case s.typ == Float64:
		return 1 - sum
	}
	return float64(1 - float32(sum))
}

// integerDistance computes the distance of two vectors a and b from the dot products a·b, a·a and b·b.
func (s *Space) integerDistance(ab, aa, bb float64) float32 {
	switch s.metric {
	case L2:
		return float32(aa + bb - 2*ab)
	case IP:
		return float32(1 - ab)
	}
	return 1 - float32(ab/math.Sqrt(aa*bb))
}

// square is the squared length of a code that is not in a Unit space. It is not for Cosine.
func (s *Space) square(c Code) float64 {
	switch s.form {
	case compact:
		return trailer[compactTrailer](s, c).square()
	case twoLevel:
		return s.twoLevelSquare(c)
	}
	return *trailer[float64](s, c)
}

// Separation is the distance by which a graph should choose its links. For L2 and Cosine, that is Distance.
//
// By IP, all vectors are nearest to the few longest ones, so such links would lead nowhere else. Separation then maps
// each vector x to x/|x|², and returns the squared Euclidean distance of the results (Zhou et al., "Möbius
// Transformation for Fast Inner Product Search on Graph", 2019).
func (s *Space) Separation(a, b Code) float64 {
	d := s.Distance(a, b)
	if s.metric == IP {
		return s.inverted(d, a, b)
	}
	return d
}

// inverted turns a distance by IP, which is 1 - a·b, into |a/|a|² - b/|b|²|² = |a-b|² / (|a|² |b|²).
func (s *Space) inverted(distance float64, a, b Code) float64 {
	aa, bb := s.square(a), s.square(b)
	return (aa + bb - 2*(1-distance)) / (aa * bb)
}

// Separations appends the Separation of each code from a.
func (s *Space) Separations(dst []float64, a Code, codes []Code) []float64 {
	old := len(dst)
	dst = s.Distances(dst, a, codes)
	if s.metric == IP {
		for i, b := range codes {
			dst[old+i] = s.inverted(dst[old+i], a, b)
		}
	}
	return dst
}
