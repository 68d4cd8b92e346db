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
	int16Type // only in the codes of a Compact space
	numTypes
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
	typeSizes   = [numTypes]int{Float32: 4, Float64: 8, BFloat16: 2, Float16: 2, Int8: 1, Uint8: 1, int16Type: 2}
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
		x = min(max(x, math.MinInt8), math.MaxInt8)
		return append(dst, byte(int8(x)))
	}
	x = min(max(x, 0), math.MaxUint8)
	return append(dst, byte(x))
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

const float32Size = 4

func float32At(v []byte, i int) float32 { return math.Float32frombits(le.Uint32(v[float32Size*i:])) }
