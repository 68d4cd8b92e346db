package num

import "math"

// ToInt64 truncates f as C does on x86: NaN, and a number that does not fit, give math.MinInt64. Go leaves these cases
// to the processor, and Arm saturates.
func ToInt64(f float64) int64 {
	if f >= math.MinInt64 && f < -math.MinInt64 {
		return int64(f)
	}
	return math.MinInt64
}
