package vec

import "math"

// Quantization is how a Unit space stores each component of a normalized vector.
//
// Q8 is symmetric scalar quantization: the component with the largest magnitude becomes ±127, and the others are
// rounded on that scale. Binary keeps only the signs. The share of the signs in which two vectors differ then estimates
// the angle between them.
type Quantization uint8

// The quantizations, numbered as in RDB files.
const (
	NoQuant Quantization = iota // a float32
	Q8                          // an int8, in units of Range/127
	Binary                      // a bit: whether it is positive
)

// MaxUnitDim is the most components of a vector in a Unit space.
const MaxUnitDim = 65536

// Scale is the trailer of a code in a Unit space.
type Scale struct {
	Length float32 // the vector's length before normalizing; 1 for a zero vector
	Range  float32 // the largest magnitude of a normalized component; 0 unless Q8
}

// step is what a component of 1 stands for in a Q8 code.
func (s *Scale) step() float32 { return s.Range / math.MaxInt8 }

// q8Distance takes the dot product of two codes' integers. It rounds to float32 after each operation, as Redis does.
func q8Distance(dot float64, stepA, stepB float32) float64 {
	return float64(1 - float32(float32(dot)*(stepA*stepB)))
}

// Unit is the space of Redis's vector sets: vectors of Float32 are normalized, quantized
// and compared by Cosine. A zero vector is at distance 1 from all, unless q is Binary.
func Unit(q Quantization, dim int) Space {
	switch q {
	case NoQuant:
		return newSpace(unit, Float32, Cosine, dim)
	case Q8:
		return newSpace(unitQ8, Int8, Cosine, dim)
	}
	words := (dim + 63) / 64
	return Space{sum: hamming, size: 8 * words, dim: dim, form: unitBits, metric: Cosine}
}

// unitLength is the length by which Redis divides v, to the last bit. That is why it adds in groups of four.
func unitLength(v []byte) float32 {
	square := func(i int) float32 { return float32(float32At(v, i) * float32At(v, i)) }
	dim := len(v) / float32Size

	var sum float32
	i := 0
	for ; i+4 <= dim; i += 4 {
		sum += square(i) + square(i+1) + square(i+2) + square(i+3)
	}
	for ; i < dim; i++ {
		sum += square(i)
	}

	if sum == 0 {
		return 1
	}
	return float32(math.Sqrt(float64(sum)))
}

func (s *Space) encodeUnit(c Code, v []byte) {
	dst := s.Bytes(c)
	scale := trailer[Scale](s, c)
	scale.Length = unitLength(v)

	switch s.form {
	case unit:
		for i := range s.dim {
			x := float32At(v, i) / scale.Length
			le.PutUint32(dst[float32Size*i:], math.Float32bits(x))
		}
	case unitQ8:
		scale.Range = quantizeQ8(dst[:s.dim], v, scale.Length)
	default:
		for i := range s.dim {
			if float32At(v, i) > 0 {
				dst[i/8] |= 1 << (i % 8)
			}
		}
	}
}

// quantizeQ8 fills dst, which is all zeros, with the components of v/length. It returns their largest magnitude.
func quantizeQ8(dst, v []byte, length float32) (largest float32) {
	for i := range dst {
		x := float32At(v, i) / length
		if magnitude := float32(math.Abs(float64(x))); magnitude > largest { // unlike max, this skips NaN
			largest = magnitude
		}
	}

	factor := math.MaxInt8 / largest
	for i := range dst {
		x := float64(float32At(v, i) / length * factor)
		if !math.IsNaN(x) {
			dst[i] = byte(int8(math.Round(x)))
		}
	}
	return largest
}

// RawSize is the number of bytes that Split returns.
func (s *Space) RawSize() int {
	if s.form == unitBits {
		return s.size
	}
	return s.dim * s.typ.Size()
}

// Split returns a view of the components of a code in a Unit space, and its scale.
func (s *Space) Split(c Code) (raw []byte, scale Scale) {
	return s.Bytes(c)[:s.RawSize()], *trailer[Scale](s, c)
}

// Join is the inverse of Split. The code is valid until b is used again.
func (s *Space) Join(b *Buffer, raw []byte, scale Scale) Code {
	c := b.blank(s)
	copy(s.Bytes(c), raw)
	*trailer[Scale](s, c) = scale
	return c
}

// Decode appends what a code in a Unit space has kept of its vector, as Float32. The
// components of a Binary code are 1 and -1.
func (s *Space) Decode(dst []byte, c Code) []byte {
	raw, scale := s.Split(c)
	for i := range s.dim {
		var x float32
		switch s.form {
		case unit:
			x = float32At(raw, i) * scale.Length
		case unitQ8:
			x = float32(int8(raw[i])) * scale.Range / math.MaxInt8 * scale.Length
		default:
			bit := raw[i/8] >> (i % 8) & 1
			x = 2*float32(bit) - 1
		}
		dst = le.AppendUint32(dst, math.Float32bits(x))
	}
	return dst
}
