package num

import "math"

// Logarithms and powers are reduced by tables, after Tang, "Table-driven implementation of the exponential function"
// (1989) and "… of the logarithm function" (1990).

const (
	steps = 128 // table entries per power of two

	ln2Hi = 0x1.62e42fefap-1 // 36 bits, so that its product with an exponent is exact
	ln2Lo = 1.64659495828970812809844307550013436e-12
)

// roots[i] is 2^(i/steps).
var roots = func() (t [steps]pair) {
	root := pair{2, 0}
	for n := 1; n < steps; n *= 2 {
		root = root.root()
	}
	t[0] = pair{1, 0}
	for i := 1; i < steps; i++ {
		t[i] = t[i-1].times(root)
	}
	return t
}()

// logs divides the range from lowest to twice that value into intervals. Each entry holds the approximate reciprocal of
// its interval's midpoint, and minus the logarithm of that reciprocal. The two intervals next to 1 use the factor 1.
var logs = func() (t [steps]struct {
	inverse float64
	log     pair
}) {
	for i := range t {
		from := math.Float64frombits(lowest + uint64(i)<<partBits)
		to := math.Float64frombits(lowest + uint64(i+1)<<partBits)
		t[i].inverse = 1
		if from != 1 && to != 1 {
			c := 2 / (from + to)
			t[i].inverse, t[i].log = c, seriesLog(c).negative()
		}
	}
	return t
}()

const (
	// lowest is the bit pattern of the double at which the logs table starts, just below sqrt(1/2).
	lowest = 0x3FE6A << 44
	// partBits is the number of significand bits that vary within one interval of the logs table.
	partBits = 52 - 7
)

// seriesLog is the logarithm of a number between 1/2 and 2, slowly: 2 (z + z³/3 + z⁵/5 + …), z being (c-1)/(c+1).
func seriesLog(c float64) pair {
	z := pair{c - 1, 0}.over(sum(c, 1))
	square, power, total := z.times(z), z, z
	for n := 3.0; n < 60; n += 2 {
		power = power.times(square)
		total = total.plus(power.over(pair{n, 0}))
	}
	return pair{2 * total.hi, 2 * total.lo}
}

// logPair is the logarithm of x, which is positive and finite. The conversions keep the compiler from fusing an
// inexact product with a sum, which would round differently on Arm.
func logPair(x float64) pair {
	e := 0.0
	if x < 0x1p-1022 {
		x, e = x*0x1p54, -54
	}
	bits := math.Float64bits(x)
	above := bits - lowest
	e += float64(int64(above) >> 52)
	m := math.Float64frombits(bits - above&^(1<<52-1))
	t := &logs[above>>partBits%steps]
	// log x = e log 2 + t.log + log(1+f). The first three terms of the series for log(1+f) need the precision of a
	// pair.
	p := product(m, t.inverse)
	f := p.hi - 1
	square := product(f, f)
	cube := product(square.hi, f)
	third := cube.hi / 3
	rest := (math.FMA(-3, third, cube.hi) + cube.lo + float64(square.lo*f)) / 3
	q := -1./10 + f/11
	for _, coefficient := range [...]float64{1. / 9, -1. / 8, 1. / 7, -1. / 6, 1. / 5, -1. / 4} {
		q = coefficient + float64(f*q)
	}
	a := sum(e*ln2Hi, t.log.hi)
	b := sum(a.hi, f)
	c := sumOrdered(b.hi, -square.hi/2)
	d := sumOrdered(c.hi, third)
	lo := a.lo + b.lo + c.lo + d.lo + (float64(e*ln2Lo) + t.log.lo) +
		(p.lo - float64(p.lo*f) - square.lo/2 + rest + float64(square.hi*square.hi*q))
	return sumOrdered(d.hi, lo)
}

// expPair is e^x.
func expPair(x pair) float64 {
	switch {
	case x.hi > 710:
		return math.Inf(1)
	case x.hi < -746:
		return 0
	}
	const shift = 3 << 51 // adding and subtracting this rounds to an integer
	k := x.hi*(steps/math.Ln2) + shift - shift
	r := sum(x.hi-k*(ln2Hi/steps), x.lo-k*(ln2Lo/steps))
	q := r.hi * r.hi * (1./2 + r.hi*(1./6+r.hi*(1./24+r.hi*(1./120+r.hi*(1./720+r.hi/5040)))))
	n := int(k)
	t := &roots[n&(steps-1)]
	p := product(t.hi, r.hi)
	s := sumOrdered(t.hi, p.hi)
	lo := s.lo + (p.lo + t.lo*(1+r.hi) + t.hi*(q+r.lo*(1+r.hi)))
	return shifted(s.hi, lo, n>>7)
}

// shifted is (hi + lo) × 2^e, rounded once, hi being about 1.
func shifted(hi, lo float64, e int) float64 {
	switch {
	case e > 1022:
		return (hi + lo) * 0x1p1023 * math.Ldexp(1, e-1023)
	case e > -1022 || e == -1022 && hi >= 1:
		return (hi + lo) * math.Float64frombits(uint64(e+1023)<<52)
	}
	// Between 1 and 2, doubles are as far apart as the subnormal ones are, times 2^1022.
	d := math.Ldexp(1, e+1022)
	s := sumOrdered(1, hi*d)
	return ((s.hi + (s.lo + lo*d)) - 1) * 0x1p-1022
}

// Exp is e^x.
func Exp(x float64) float64 {
	if x != x {
		return x
	}
	return expPair(pair{x, 0})
}

// Log is the natural logarithm of x. The result is the same on all processors.
func Log(x float64) float64 {
	switch {
	case x != x:
		return x
	case x <= 0 || x > math.MaxFloat64:
		return math.Log(x)
	}
	p := logPair(x)
	return p.hi + p.lo
}

// Log10 returns the decimal logarithm of x. It reproduces the larger rounding errors of the C library, which uses the
// algorithm of Sun's fdlibm.
func Log10(x float64) float64 {
	switch {
	case x != x:
		return x
	case x <= 0 || x > math.MaxFloat64:
		return math.Log(x)
	}
	m, e := math.Frexp(x)
	if e > 0 { // put m in [1, 2) if x >= 1; otherwise it stays in [1/2, 1)
		m, e = 2*m, e-1
	}
	const (
		hi = 0x1.34413509f6p-2 // log10 of 2
		lo = 0x1.9fef311f12b35816f922f0f9cdd3d4c3p-42
	)
	return float64(float64(float64(e)*lo)+float64(1/math.Ln10*Log(m))) + float64(float64(e)*hi)
}

// Pow is x^y, for special values as C99 says.
func Pow(x, y float64) float64 {
	if y == 2 {
		return x * x
	}
	whole := y == math.Trunc(y)
	switch {
	case (x != x || y != y) && x != 1 && y != 0:
		return x + y
	case x == 0 || y == 0 || x-x != 0 || y-y != 0: // an operand is zero or not finite
		return math.Pow(x, y)
	case whole && math.Abs(y) <= 64:
		if p := wholePower(x, int(math.Abs(y))); math.Abs(p.hi) < 0x1p900 && math.Abs(p.hi) > 0x1p-900 {
			if y < 0 {
				p = pair{1, 0}.over(p)
			}
			return p.hi + p.lo
		}
	case y == 0.5 && x > 0:
		return math.Sqrt(x)
	case x < 0 && !whole:
		return invalid()
	}
	l := logPair(math.Abs(x))
	p := product(l.hi, y)
	if p.hi-p.hi == 0 {
		p.lo += l.lo * y
	}
	r := expPair(p)
	if x < 0 && math.Mod(y, 2) != 0 {
		return -r
	}
	return r
}

// wholePower is x^n, n being at least 1, if no power of x on the way leaves the range of doubles.
func wholePower(x float64, n int) pair {
	square := pair{x, 0}
	for ; n&1 == 0; n >>= 1 {
		square = square.times(square)
	}
	p := square
	for n >>= 1; n > 0; n >>= 1 {
		square = square.times(square)
		if n&1 == 1 {
			p = p.times(square)
		}
	}
	return p
}

// Like Log10, the hyperbolic functions use the formulas of fdlibm.

// Sinh is the hyperbolic sine of x.
func Sinh(x float64) float64 {
	a, r := math.Abs(x), 0.0
	switch {
	case a < 0x1p-28 || x != x:
		return x
	case a < 22:
		t := math.Expm1(a)
		r = t + t/(t+1)
		if a < 1 {
			r = 2*t - t*t/(t+1)
		}
		r /= 2
	default:
		r = Cosh(a)
	}
	return math.Copysign(r, x)
}

// Cosh is the hyperbolic cosine of x.
func Cosh(x float64) float64 {
	switch a := math.Abs(x); {
	case x != x:
		return x
	case a < math.Ln2/2:
		t := math.Expm1(a)
		return 1 + t*t/(2*(1+t))
	case a < 22:
		t := Exp(a)
		return t/2 + 0.5/t
	case a < 709:
		return Exp(a) / 2
	default: // e^a may overflow here
		t := Exp(a / 2)
		return t / 2 * t
	}
}

// Tanh is the hyperbolic tangent of x.
func Tanh(x float64) float64 {
	a, r := math.Abs(x), 1.0
	switch {
	case a < 0x1p-55 || x != x:
		return x
	case a < 1:
		t := math.Expm1(-2 * a)
		r = -t / (t + 2)
	case a < 22:
		r = 1 - 2/(math.Expm1(2*a)+2)
	}
	return math.Copysign(r, x)
}
