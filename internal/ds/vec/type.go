// Package vec measures distances between vectors.
//
// A Space turns vectors into codes, and compares codes. A code is the vector as an index
// stores it: normalised or quantised, padded with zeros so that no kernel needs a loop for
// the remainder, and followed by 8 bytes that depend on the space, such as its length.
//
//	+------------+-------+---------+
//	| components | zeros | trailer |   little endian
//	+------------+-------+---------+
//
// The kernels exist in plain Go and in assembly for AVX2, AVX-512 and NEON. Integer
// kernels give the same result everywhere. The others add in different orders, so their
// last bits differ.
package vec

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// MaxDim is the most components of a vector of any Type. With more, a dot product of
// Uint8 vectors could overflow.
const MaxDim = 32768

// Type is the number format of a vector's components.
type Type uint8

// The types, numbered as in RDB files.
const (
	Float32 Type = iota
	Float64
	BFloat16
	Float16
	Int8
	Uint8
	int16Type // only in codes
	types
)

// Metric is a kind of distance.
type Metric uint8

// The metrics, numbered as in RDB files.
const (
	L2     Metric = iota // the squared Euclidean distance
	IP                   // 1 minus the dot product
	Cosine               // 1 minus the cosine; NaN for a zero vector
)

var (
	typeNames   = []string{"FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16", "INT8", "UINT8"}
	typeSizes   = [types]int{4, 8, 2, 2, 1, 1, 2}
	metricNames = []string{"L2", "IP", "COSINE"}

	le = binary.LittleEndian
)

// ParseType finds a type by its name, in any case.
func ParseType(name string) (Type, bool) {
	i := slices.Index(typeNames, strings.ToUpper(name))
	return Type(max(i, 0)), i >= 0
}

// ParseMetric finds a metric by its name, in any case.
func ParseMetric(name string) (Metric, bool) {
	i := slices.Index(metricNames, strings.ToUpper(name))
	return Metric(max(i, 0)), i >= 0
}

// String is the name in upper case.
func (t Type) String() string { return typeNames[t] }

// String is the name in upper case.
func (m Metric) String() string { return metricNames[m] }

// Size is the number of bytes of a component.
func (t Type) Size() int { return typeSizes[t] }

func (t Type) integer() bool { return t >= Int8 }

// Append appends x as a component. Floats round to the nearest value. Integers lose the
// fraction and saturate.
func (t Type) Append(dst []byte, x float64) []byte {
	switch t {
	case Float32:
		return le.AppendUint32(dst, math.Float32bits(float32(x)))
	case Float64:
		return le.AppendUint64(dst, math.Float64bits(x))
	case BFloat16:
		return le.AppendUint16(dst, toBFloat16(float32(x)))
	case Float16:
		return le.AppendUint16(dst, toFloat16(x))
	case Int8:
		return append(dst, byte(int8(min(max(x, math.MinInt8), math.MaxInt8))))
	}
	return append(dst, byte(min(max(x, 0), math.MaxUint8)))
}

// At is component i of vector v.
func (t Type) At(v []byte, i int) float64 {
	switch t {
	case Float32:
		return float64(float32At(v, i))
	case Float64:
		return math.Float64frombits(le.Uint64(v[8*i:]))
	case BFloat16:
		return float64(fromBFloat16(le.Uint16(v[2*i:])))
	case Float16:
		return float64(fromFloat16(le.Uint16(v[2*i:])))
	case Int8:
		return float64(int8(v[i]))
	}
	return float64(v[i])
}

func float32At(v []byte, i int) float32 { return math.Float32frombits(le.Uint32(v[4*i:])) }

func fromBFloat16(h uint16) float32 { return math.Float32frombits(uint32(h) << 16) }

func toBFloat16(x float32) uint16 {
	if x != x {
		return 0x7fc0
	}
	b := math.Float32bits(x)
	return uint16((b + 0x7fff + b>>16&1) >> 16)
}

const float16Inf = 0x7c00

func fromFloat16(h uint16) float32 {
	b := uint32(h&0x8000)<<16 | uint32(h&0x7fff)<<13
	if h&float16Inf == float16Inf {
		return math.Float32frombits(b | 0xff<<23)
	}
	return math.Float32frombits(b) * 0x1p112 // the difference of the exponents' biases
}

func toFloat16(x float64) uint16 {
	sign := uint16(math.Float64bits(x)>>48) & 0x8000
	x = math.Abs(x)
	switch {
	case x != x:
		return float16Inf | 0x200
	case x >= 0x1p16:
		return sign | float16Inf
	}
	// The leading one of the mantissa, and a carry from rounding, add to the exponent.
	e := max(math.Ilogb(x), -14)
	return sign | (uint16(e+14)<<10 + uint16(math.RoundToEven(math.Ldexp(x, 10-e))))
}
