package series

import "math"

// compensated is a number with about twice the precision of a float64: the result of plain arithmetic, and the error
// that rounding has left in it. Each operation finds its own error exactly, with Knuth's TwoSum or a fused
// multiply-add. See Ogita, Rump and Oishi, "Accurate Sum and Dot Product" (2005).
//
// Conversions to float64 keep the compiler from fusing the plain operations, which would round differently.
type compensated struct{ plain, err float64 }

func exact(v float64) compensated { return compensated{plain: v} }

func (a compensated) add(v float64) compensated {
	v = float64(v) // the caller may pass a product
	sum := a.plain + v
	added := sum - a.plain
	lost := (a.plain - (sum - added)) + (v - added)
	return compensated{sum, a.err + lost}
}

func (a compensated) plus(b compensated) compensated {
	sum := a.add(b.plain)
	return compensated{sum.plain, sum.err + b.err}
}

func (a compensated) minus(b compensated) compensated { return a.plus(compensated{-b.plain, -b.err}) }

func (a compensated) times(factor float64) compensated {
	product := float64(a.plain * factor)
	return compensated{product, math.FMA(a.plain, factor, -product) + float64(a.err*factor)}
}

func (a compensated) squared() compensated {
	square := exact(a.plain).times(a.plain)
	square.err += float64(a.err * (2*a.plain + a.err))
	return square
}

func (a compensated) over(divisor float64) compensated {
	quotient := a.plain / divisor
	return compensated{quotient, (math.FMA(-quotient, divisor, a.plain) + a.err) / divisor}
}

// finite reports whether no step has overflowed, or met an infinity or NaN.
func (a compensated) finite() bool { return math.Abs(a.err) <= math.MaxFloat64 }

// rounded is the nearest float64.
func (a compensated) rounded() float64 {
	if !a.finite() {
		return a.plain
	}
	return a.plain + a.err
}

// tolerance is the relative error up to which the result of plain arithmetic counts as right.
const tolerance = 1e-13

// result is the plain result unless that is wrong. RedisTimeSeries uses plain arithmetic, so on usual data both servers
// agree to the last digit. That matters where one is the other's replica, for each computes its own compactions.
func (a compensated) result() float64 {
	if math.Abs(a.err) <= tolerance*math.Abs(a.plain) {
		return a.plain
	}
	return a.rounded()
}
