package num

import "math"

// Sine and cosine use table-based argument reduction, after Tang, "Table-lookup algorithms for elementary functions and
// their error analysis" (1991). The inverse functions refine the result of package math with one step of Newton's
// method.

const parts = 64 // entries of the circle table per radian

// circle[i] is the sine and the cosine of i/parts, up to a little over π/4.
var circle = func() (t [52]struct{ sin, cos pair }) {
	for i := range t {
		x := float64(i) / parts
		term := pair{1, 0}
		t[i].cos = term
		for n := 1.0; n < 28; n += 2 { // the Taylor series of sine and cosine
			term = term.times(pair{x, 0}).over(pair{n, 0})
			t[i].sin = t[i].sin.plus(term)
			term = term.times(pair{-x, 0}).over(pair{n + 1, 0})
			t[i].cos = t[i].cos.plus(term)
		}
	}
	return t
}()

// maxAngle is the limit of our argument reduction, in radians. Larger angles are left to package math.
const maxAngle = 1 << 31

// sinCos is the sine and the cosine of x, whose magnitude is below maxAngle.
func sinCos(x float64) (sin, cos pair) {
	n := math.RoundToEven(x * (2 / math.Pi))
	r := pair{x, 0}
	if n != 0 { // π/2 has to be known to some 150 bits, as x may be next to a multiple of it
		a, b := product(n, 0x1.921fb54442d18p0), product(n, 0x1.1a62633145c07p-54)
		r = sum(x-a.hi, -a.lo).plus(b.negative()).plus(pair{n * 0x1.f1976b7ed8fbcp-110, 0})
	}
	i := math.RoundToEven(math.Abs(r.hi) * parts)
	t := &circle[int(i)]
	s0 := t.sin
	if r.hi < 0 {
		i, s0 = -i, s0.negative()
	}
	b := sum(r.hi-i/parts, r.lo)
	square := product(b.hi, b.hi)
	q := square.hi
	// sb is sin(b), and cb is cos(b) - 1.
	sb := pair{b.hi, b.lo + b.hi*q*(-1./6+q*(1./120-q/5040))}
	cb := pair{-square.hi / 2, -square.lo/2 - b.hi*b.lo + q*q*(1./24-q*(1./720-q/40320))}
	sin = s0.plus(s0.times(cb).plus(t.cos.times(sb)))
	cos = t.cos.plus(t.cos.times(cb).plus(s0.times(sb).negative()))
	switch int(n) & 3 {
	case 1:
		return cos, sin.negative()
	case 2:
		return sin.negative(), cos.negative()
	case 3:
		return cos.negative(), sin
	}
	return sin, cos
}

// Sin is the sine of x.
func Sin(x float64) float64 {
	if !(math.Abs(x) < maxAngle) || x == 0 {
		return undefined(x, math.Sin(x))
	}
	s, _ := sinCos(x)
	return s.hi + s.lo
}

// Cos is the cosine of x.
func Cos(x float64) float64 {
	if !(math.Abs(x) < maxAngle) {
		return undefined(x, math.Cos(x))
	}
	_, c := sinCos(x)
	return c.hi + c.lo
}

// Tan is the tangent of x.
func Tan(x float64) float64 {
	if !(math.Abs(x) < maxAngle) || x == 0 {
		return undefined(x, math.Tan(x))
	}
	s, c := sinCos(x)
	t := s.over(c)
	return t.hi + t.lo
}

// angle refines t, an estimate of the angle of the point (x, y), with one Newton step.
func angle(t float64, y, x pair) float64 {
	s, c := sinCos(t)
	lack := y.times(c).plus(x.times(s).negative()).over(x.times(c).plus(y.times(s)))
	return t + (lack.hi + lack.lo)
}

// Atan2 is the angle of the point (x, y).
func Atan2(y, x float64) float64 {
	if x != x || y != y {
		return x + y
	}
	t := math.Copysign(math.Atan2(y, x), y) // math.Atan2 gets the sign wrong if y/x underflows
	const low, high = 0x1p-400, 0x1p400
	if a, b := math.Abs(x), math.Abs(y); !(a > low && b > low && a < high && b < high) {
		return t
	}
	return angle(t, pair{y, 0}, pair{x, 0})
}

// Atan is the angle whose tangent is x.
func Atan(x float64) float64 { return Atan2(x, 1) }

// Asin is the angle whose sine is x.
func Asin(x float64) float64 {
	if !(math.Abs(x) < 1) || math.Abs(x) < 0x1p-400 {
		return math.Asin(x)
	}
	return angle(math.Asin(x), pair{x, 0}, leg(x))
}

// Acos is the angle whose cosine is x.
func Acos(x float64) float64 {
	if !(math.Abs(x) < 1) {
		return math.Acos(x)
	}
	return angle(math.Acos(x), leg(x), pair{x, 0})
}

// leg returns sqrt(1 - x²).
func leg(x float64) pair { return sum(1, x).times(sum(1, -x)).root() }

// Mod returns the remainder of x/y, with the sign of x.
func Mod(x, y float64) float64 {
	if x > 0 && y >= 1 && max(x, y) < 1<<63 && x == math.Trunc(x) && y == math.Trunc(y) { // math.Mod goes bit by bit
		return float64(int64(x) % int64(y))
	}
	return undefined(y, undefined(x, math.Mod(x, y)))
}
