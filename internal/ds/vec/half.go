package vec

import "math"

// The two floats of 16 bits:
//
//	BFloat16  sign:1 exponent:8 mantissa:7    the upper half of a float32
//	Float16   sign:1 exponent:5 mantissa:10   binary16 of IEEE 754
const (
	bfloat16NaN = 0x7fc0

	float16Sign         = 0x8000
	float16Inf          = 0x7c00 // also the mask of the exponent
	float16NaN          = 0x7e00
	float16MantissaBits = 10
	float16MinExponent  = -14

	float32Inf = 0xff << 23
)

func fromBFloat16(h uint16) float32 { return math.Float32frombits(uint32(h) << 16) }

// toBFloat16 rounds to the nearest value, and ties to even.
func toBFloat16(x float32) uint16 {
	if x != x {
		return bfloat16NaN
	}
	const justBelowHalf = 0x7fff
	b := math.Float32bits(x)
	odd := b >> 16 & 1
	return uint16((b + justBelowHalf + odd) >> 16)
}

// fromFloat16 moves the fields to their places in a float32. A factor then makes up for the different bias of the
// exponent, which also normalizes a subnormal number.
func fromFloat16(h uint16) float32 {
	b := uint32(h&float16Sign)<<16 | uint32(h&^float16Sign)<<13
	if h&float16Inf == float16Inf {
		return math.Float32frombits(b | float32Inf)
	}
	return math.Float32frombits(b) * 0x1p112
}

// toFloat16 rounds to the nearest value, and ties to even.
func toFloat16(x float64) uint16 {
	sign := uint16(math.Float64bits(x)>>48) & float16Sign
	x = math.Abs(x)
	switch {
	case math.IsNaN(x):
		return float16NaN
	case x >= 0x1p16:
		return sign | float16Inf
	}

	exponent := max(math.Ilogb(x), float16MinExponent)
	mantissa := uint16(math.RoundToEven(math.Ldexp(x, float16MantissaBits-exponent)))
	// The exponent field starts one too low. The leading 1 of a normal mantissa adds to it, and so does a carry from
	// rounding.
	field := uint16(exponent-float16MinExponent) << float16MantissaBits
	return sign | (field + mantissa)
}
