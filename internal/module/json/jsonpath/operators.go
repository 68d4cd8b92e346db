package jsonpath

import (
	"bytes"
	"math"
	"slices"
	"unicode/utf8"

	"sigrun/internal/module/json/jsondoc"
)

// operator is the operator of a comparison.
type operator struct {
	token string
	holds relation
	// reflexive makes the comparison true if both sides are Nothing (RFC 9535, section 2.3.5.2.2).
	reflexive bool
	// negated inverts the outcome. So "!=" is true if no value on the left equals one on the right.
	negated bool
}

// relation compares the results of two operands.
type relation func(f *Finder, a, b result) bool

// The parser tries the operators in this order, so "<=" has to come before "<".
var operators = []operator{
	{token: "==", holds: anyPair((*Finder).equal), reflexive: true},
	{token: "!=", holds: anyPair((*Finder).equal), reflexive: true, negated: true},
	{token: "<=", holds: anyPair((*Finder).atMost), reflexive: true},
	{token: ">=", holds: swapped(anyPair((*Finder).atMost)), reflexive: true},
	{token: "<", holds: anyPair((*Finder).less)},
	{token: ">", holds: swapped(anyPair((*Finder).less))},

	// These are from Redis.
	{token: "=~", holds: anyPair((*Finder).containsMatch)},
	{token: "in", holds: (*Finder).isIn},
	{token: "nin", holds: (*Finder).isIn, negated: true},
	{token: "subsetof", holds: anyArray((*Finder).isSubset)},
	{token: "anyof", holds: anyArray((*Finder).intersects)},
	{token: "noneof", holds: anyArray((*Finder).intersects), negated: true},
	{token: "size", holds: byLength(isSize)},
	{token: "sizeof", holds: byLength(isSize)},
	{token: "empty", holds: byLength(isEmptiness)},
}

// compare evaluates a comparison.
func (f *Finder) compare(e *expr, current jsondoc.Value) bool {
	a := f.evaluate(e.left, current)
	b := f.evaluate(e.right, current)
	op := e.operator
	if len(a.values) == 0 && len(b.values) == 0 && e.left.isComparable() && e.right.isComparable() {
		return op.reflexive != op.negated
	}
	return op.holds(f, a, b) != op.negated
}

// anyPair makes a relation that holds if test does for some value on the left and some value on the right.
func anyPair(test func(f *Finder, x, y jsondoc.Value) bool) relation {
	return func(f *Finder, a, b result) bool {
		for _, x := range a.values {
			if !f.spend(len(b.values)) {
				return false
			}
			for _, y := range b.values {
				if test(f, x, y) {
					return true
				}
			}
		}
		return false
	}
}

func swapped(r relation) relation {
	return func(f *Finder, a, b result) bool { return r(f, b, a) }
}

// equal compares deeply. Numbers count by their exact values, so 1 equals 1.0. The order of members does not matter.
func (f *Finder) equal(x, y jsondoc.Value) bool {
	switch kind := x.Kind(); {
	case kind.IsNumber():
		return y.Kind().IsNumber() && x.CompareNumber(y) == 0
	case kind != y.Kind() || x.Len() != y.Len():
		return false
	case kind == jsondoc.Array:
		others := y.Cursor(0)
		for element := range x.Elements() {
			if !f.spend(1) || !f.equal(element, others.Next()) {
				return false
			}
		}
		return true
	case kind == jsondoc.Object:
		for name, member := range x.Members() {
			other, position := f.member(y, name)
			if position < 0 || !f.spend(1) || !f.equal(member, other) {
				return false
			}
		}
		return true
	}
	return f.spend(x.Len()/bytesPerCompare) && x.Equal(y)
}

// less orders numbers by their exact values, and strings by their code points. Other values have no order.
func (f *Finder) less(x, y jsondoc.Value) bool {
	if x.Kind() == jsondoc.String && y.Kind() == jsondoc.String {
		return f.spend(min(x.Len(), y.Len())/bytesPerCompare) && bytes.Compare(x.Bytes(), y.Bytes()) < 0
	}
	return x.Kind().IsNumber() && y.Kind().IsNumber() && x.CompareNumber(y) < 0
}

func (f *Finder) atMost(x, y jsondoc.Value) bool { return f.less(x, y) || f.equal(x, y) }

func (f *Finder) containsMatch(text, expression jsondoc.Value) bool {
	return f.matches(text, expression, byOperator)
}

// contains reports whether x equals an element of set.
func (f *Finder) contains(set result, x jsondoc.Value) bool {
	for element := range set.elements() {
		if !f.spend(1) {
			return false
		}
		if f.equal(x, element) {
			return true
		}
	}
	return false
}

// isIn reports whether a value of a is an element of b.
func (f *Finder) isIn(a, b result) bool {
	for _, x := range a.values {
		if f.contains(b, x) {
			return true
		}
	}
	return false
}

// anyArray makes a relation that holds if test does for a list on the left, or for one of the arrays there.
func anyArray(test relation) relation {
	return func(f *Finder, a, b result) bool {
		if a.form == list {
			return test(f, a, b)
		}
		for i, v := range a.values {
			if v.Kind() == jsondoc.Array && test(f, result{values: a.values[i : i+1]}, b) {
				return true
			}
		}
		return false
	}
}

func (f *Finder) isSubset(a, b result) bool {
	for element := range a.elements() {
		if !f.contains(b, element) {
			return false
		}
	}
	return true
}

func (f *Finder) intersects(a, b result) bool {
	for element := range a.elements() {
		if !f.spend(1) {
			return false
		}
		if f.contains(b, element) {
			return true
		}
	}
	return false
}

// lengthOf counts the characters of a string, or the children of a container.
func (f *Finder) lengthOf(v jsondoc.Value) (n int, ok bool) {
	if v.Kind() != jsondoc.String {
		return v.Len(), v.Kind().IsContainer()
	}
	if !f.spend(v.Len() / bytesPerCompare) {
		return 0, false
	}
	return utf8.RuneCount(v.Bytes()), true
}

// byLength makes a relation that holds if test does for the length of a list on the left, or of one of the values
// there, and for some value on the right.
func byLength(test func(length int, y jsondoc.Value) bool) relation {
	return func(f *Finder, a, b result) bool {
		fits := func(length int) bool {
			return f.spend(len(b.values)) && slices.ContainsFunc(b.values, func(y jsondoc.Value) bool {
				return test(length, y)
			})
		}
		if a.form == list {
			return fits(len(a.values))
		}
		for _, x := range a.values {
			if length, ok := f.lengthOf(x); ok && fits(length) {
				return true
			}
		}
		return false
	}
}

// isSize ignores the fraction of y, as Redis does.
func isSize(length int, y jsondoc.Value) bool {
	return y.Kind().IsNumber() && math.Trunc(y.Float()) == float64(length)
}

func isEmptiness(length int, y jsondoc.Value) bool {
	return y.Kind() == jsondoc.Bool && y.Bool() == (length == 0)
}
