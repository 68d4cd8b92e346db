package jsonpath

import (
	"math"
	"math/big"

	"sigrun/internal/module/json/jsondoc"
)

// Arithmetic on integers is exact as long as a document could hold the result, and else it continues with floats. A
// division always gives a float. A result that is not finite, as after a division by zero, is Nothing.

// bigCost is the work of one operation of package big, in steps.
const bigCost = 12

// operation is an operator of arithmetic.
type operation struct {
	floats func(x, y float64) float64
	// These are nil if the result is always a float.
	ints    func(x, y int64) int64
	bigInts func(z, x, y *big.Int) *big.Int
}

// arithmetic maps each arithmetic operator to its function.
var arithmetic = map[byte]*function{
	'+': {call: operation{add[float64], add[int64], (*big.Int).Add}.call},
	'-': {call: operation{subtract[float64], subtract[int64], (*big.Int).Sub}.call},
	'*': {call: operation{multiply[float64], multiply[int64], (*big.Int).Mul}.call},
	'/': {call: operation{floats: func(x, y float64) float64 { return x / y }}.call},
	'%': {call: (*calculator).remainder},
}

func add[T int64 | float64](x, y T) T      { return x + y }
func subtract[T int64 | float64](x, y T) T { return x - y }
func multiply[T int64 | float64](x, y T) T { return x * y }

func (op operation) call(c *calculator, a, b result) result {
	x, isNumber := a.number()
	y, isAlsoNumber := b.number()
	if !isNumber || !isAlsoNumber {
		return result{}
	}
	estimate := op.floats(x.Float(), y.Float())
	if op.ints == nil || !x.IsInteger() || !y.IsInteger() {
		return c.float(estimate)
	}

	const farFromOverflow = 1 << 62
	if x.Kind() == jsondoc.Int && y.Kind() == jsondoc.Int && math.Abs(estimate) < farFromOverflow {
		return c.integer(op.ints(x.Int(), y.Int()))
	}
	return c.bigInt(op.bigInts(new(big.Int), x.BigInt(), y.BigInt()))
}

// remainder has the sign of a.
func (c *calculator) remainder(a, b result) result {
	x, isNumber := a.number()
	y, isAlsoNumber := b.number()
	if !isNumber || !isAlsoNumber || y.Float() == 0 {
		return result{}
	}
	// math.Mod loops once for each bit of the quotient.
	_, xBits := math.Frexp(x.Float())
	_, yBits := math.Frexp(y.Float())
	if !c.finder.spend(max(xBits-yBits, 0)) {
		return result{}
	}
	return operation{math.Mod, func(x, y int64) int64 { return x % y }, (*big.Int).Rem}.call(c, a, b)
}

func (c *calculator) abs(a, _ result) result {
	x, ok := a.number()
	switch {
	case !ok:
		return result{}
	case !x.IsInteger():
		return c.float(math.Abs(x.Float()))
	}
	n := x.BigInt()
	return c.bigInt(n.Abs(n))
}

// rounding makes ceiling() or floor(). The result is an integer, unless it is too large for an int64.
func rounding(round func(float64) float64) func(c *calculator, a, _ result) result {
	return func(c *calculator, a, _ result) result {
		x, ok := a.number()
		if !ok {
			return result{}
		}
		rounded := round(x.Float())
		if x.IsInteger() || rounded < math.MinInt64 || rounded >= -math.MinInt64 {
			return c.one(x)
		}
		return c.integer(int64(rounded))
	}
}

func (c *calculator) integer(n int64) result { return c.one(c.computed.Int(n)) }

// float returns Nothing unless x is finite.
func (c *calculator) float(x float64) result {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return result{}
	}
	return c.one(c.computed.Float(x))
}

// bigInt returns the nearest float if a document could not hold n as an integer.
func (c *calculator) bigInt(n *big.Int) result {
	c.finder.spend(bigCost)
	if v, ok := c.computed.BigInt(n); ok {
		return c.one(v)
	}
	nearest, _ := n.Float64()
	return c.float(nearest)
}
