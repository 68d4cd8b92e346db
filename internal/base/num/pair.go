package num

import "math"

// power.go and angle.go implement math.exp, math.sin and so on for scripts. Valkey uses the C library, which rounds all
// but about one result in a thousand correctly. Package math is more often off by one unit in the last place, which
// makes math.floor(8^(1/3)) return 1.
//
// So all is computed in pairs of doubles, after Dekker, "A floating-point technique for extending the available
// precision" (1971), with the product of Ogita, Rump and Oishi, "Accurate sum and dot product" (2005). Before the last
// rounding the relative error is below 2^-60, mostly far below.

// pair is the sum of two doubles, of which lo is less than some hundred units in the last place of hi.
type pair struct{ hi, lo float64 }

func sum(a, b float64) pair {
	s := a + b
	v := s - a
	return pair{s, (a - (s - v)) + (b - v)}
}

// sumOrdered returns a + b exactly. It is faster than sum, but requires a == 0 or |a| >= |b|.
func sumOrdered(a, b float64) pair {
	s := a + b
	return pair{s, b - (s - a)}
}

func product(a, b float64) pair {
	p := float64(a * b)
	return pair{p, math.FMA(a, b, -p)}
}

func (x pair) plus(y pair) pair {
	s := sum(x.hi, y.hi)
	return sumOrdered(s.hi, s.lo+x.lo+y.lo)
}

func (x pair) times(y pair) pair {
	p := product(x.hi, y.hi)
	return pair{p.hi, p.lo + (float64(x.hi*y.lo) + float64(x.lo*y.hi))}
}

func (x pair) over(y pair) pair {
	q := x.hi / y.hi
	p := y.times(pair{q, 0})
	return sumOrdered(q, (x.hi-p.hi+x.lo-p.lo)/y.hi)
}

func (x pair) negative() pair { return pair{-x.hi, -x.lo} }

// root is the square root of x, which is positive.
func (x pair) root() pair {
	r := math.Sqrt(x.hi)
	p := product(r, r)
	return sumOrdered(r, (x.hi-p.hi+x.lo-p.lo)/(2*r))
}

// invalid returns the NaN that x86 produces for 0/0, which C prints as -nan.
func invalid() float64 { return math.Copysign(math.NaN(), -1) }

// undefined returns result, a function value for the argument x. If it is NaN, it gets the sign that it would have in
// C.
func undefined(x, result float64) float64 {
	switch {
	case x != x:
		return x
	case result != result:
		return invalid()
	}
	return result
}
