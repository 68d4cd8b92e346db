package jsonpath

import (
	"bytes"
	"cmp"

	"sigrun/internal/module/json/jsondoc"
)

type operator uint8

const (
	opEqual operator = iota
	opUnequal
	opAtMost
	opAtLeast
	opLess
	opGreater
	opMatches
	opExists // an operand without an operator
	opAnd
	opOr
)

// comparisons has the tokens of the operators between operands. The parser tries them in this order, so "<=" has to
// come before "<".
var comparisons = [...]string{
	opEqual:   "==",
	opUnequal: "!=",
	opAtMost:  "<=",
	opAtLeast: ">=",
	opLess:    "<",
	opGreater: ">",
	opMatches: "=~",
}

// condition is a node in the expression of a filter.
type condition struct {
	op            operator
	left, right   operand    // of a comparison; opExists has only left
	first, second *condition // of opAnd and opOr
}

// operand is a literal or a path.
type operand struct {
	origin    byte // where a path starts: '@' at the tested value, '$' at the root; 0 for a literal
	selectors []selector
	literal   jsondoc.Value
}

func (o *operand) isPath() bool { return o.origin != 0 }

// evaluate returns the value of an operand. A path has a value only if it has exactly one match.
func (f *Finder) evaluate(o *operand, current jsondoc.Value) (v jsondoc.Value, ok bool) {
	if !o.isPath() {
		return o.literal, true
	}
	if o.origin == '$' {
		current = f.root
	}

	matches := 0
	f.walk(current, o.selectors, func(match jsondoc.Value) bool {
		v = match
		matches++
		return matches == 1
	})
	return v, matches == 1
}

// holds reports whether c is true for the value current. Its result means nothing once f.err is set.
func (f *Finder) holds(c *condition, current jsondoc.Value) bool {
	if !f.spend(1) {
		return false
	}
	switch c.op {
	case opAnd:
		return f.holds(c.first, current) && f.holds(c.second, current)
	case opOr:
		return f.holds(c.first, current) || f.holds(c.second, current)
	}

	a, hasLeft := f.evaluate(&c.left, current)
	if c.op == opExists {
		return hasLeft
	}
	b, hasRight := f.evaluate(&c.right, current)
	if !hasLeft || !hasRight || !haveSameType(a, b) {
		return c.op == opUnequal
	}

	testsEquality := c.op == opEqual || c.op == opUnequal
	switch {
	case c.op == opMatches:
		return a.Kind() == jsondoc.String && f.matches(a.Bytes(), b.Bytes())
	case testsEquality && c.left.isPath() && c.right.isPath():
		// Two values of the document are compared deeply.
		equal := a.Len() == b.Len() && f.spend(f.chargedSize(a)/bytesPerCompare) && a.Equal(b)
		return equal == (c.op == opEqual)
	case a.Kind().IsContainer(): // containers have no order
		return false
	}
	cost := min(a.Len(), b.Len()) / bytesPerCompare
	return f.spend(cost) && truthTable[c.op][compare(a, b)+1]
}

// haveSameType counts integers and floats as one type.
func haveSameType(a, b jsondoc.Value) bool {
	return a.Kind() == b.Kind() || a.Kind().IsNumber() && b.Kind().IsNumber()
}

// truthTable says whether an operator holds if its left side is less than, equal to and greater than its right side.
var truthTable = [...][3]bool{
	opEqual:   {false, true, false},
	opUnequal: {true, false, true},
	opAtMost:  {true, true, false},
	opAtLeast: {false, true, true},
	opLess:    {true, false, false},
	opGreater: {false, false, true},
}

// compare orders two scalars of the same type, and returns -1, 0 or 1. false is less than true.
func compare(a, b jsondoc.Value) int {
	switch {
	case a.Kind() == jsondoc.String:
		return bytes.Compare(a.Bytes(), b.Bytes())
	case a.Kind() == jsondoc.Int && b.Kind() == jsondoc.Int:
		return cmp.Compare(a.Int(), b.Int())
	case a.Kind().IsNumber():
		return cmp.Compare(a.Float(), b.Float())
	case a.Bool() == b.Bool(): // or both are null
		return 0
	case a.Bool():
		return 1
	}
	return -1
}
