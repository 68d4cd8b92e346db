package filter

import (
	"bytes"
	"slices"

	"sigrun/internal/base/num"
)

type kind uint8

const (
	number kind = iota // also true and false, as 1 and 0
	text
	list
	null
	member // only in programs: stands for the value of the member that text names
)

// operand is a value of the language. The fields that its kind does not use are zero.
type operand struct {
	kind     kind
	number   float64
	text     []byte
	items    []operand // elements of a list from the element's attributes
	literals *literals // elements of a list literal in the filter
}

// float returns v as a number. Text that does not parse is 0, and so are lists and null.
func (v *operand) float() float64 {
	if v.kind == text {
		if f, ok := num.ParseBound(v.text); ok {
			return f
		}
	}
	return v.number
}

// isTrue is false for 0, the empty text and null. Even an empty list is true.
func (v *operand) isTrue() bool { return v.number != 0 || len(v.text) > 0 || v.kind == list }

// equal compares two texts as texts. null equals only itself. Everything else is compared as numbers.
func equal(a, b *operand) bool {
	switch {
	case a.kind == text && b.kind == text:
		return bytes.Equal(a.text, b.text)
	case a.kind == null || b.kind == null:
		return a.kind == b.kind
	}
	return a.float() == b.float()
}

// isIn reports whether a is a part of the text b, or an item of the list b.
func isIn(a, b *operand) bool {
	if a.kind == text && b.kind == text {
		return bytes.Contains(b.text, a.text)
	}
	if b.literals != nil {
		return b.literals.has(a)
	}
	return slices.ContainsFunc(b.items, func(item operand) bool { return equal(a, &item) })
}

// fromBool returns the number that stands for b.
func fromBool(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// precedence says how tightly an operator binds.
type precedence int

const (
	precParenthesis precedence = iota
	precOr
	precAnd
	precCompare
	precSum
	precProduct
	precPower
	precNot
)

// groupsRight reports whether a chain of such operators is evaluated from the right.
func (p precedence) groupsRight() bool { return p == precPower || p == precNot }

type operator struct {
	symbol     string
	word       string // keyword form of the operator, or ""
	precedence precedence
	operands   int
	apply      func(a, b *operand) float64
}

// operators is in the order in which the scanner tries them, so "<=" has to come before "<".
var operators = [...]operator{
	{"||", "or", precOr, 2, func(a, b *operand) float64 { return fromBool(a.isTrue() || b.isTrue()) }},
	{"&&", "and", precAnd, 2, func(a, b *operand) float64 { return fromBool(a.isTrue() && b.isTrue()) }},
	{"==", "", precCompare, 2, func(a, b *operand) float64 { return fromBool(equal(a, b)) }},
	{"!=", "", precCompare, 2, func(a, b *operand) float64 { return fromBool(!equal(a, b)) }},
	{"<=", "", precCompare, 2, func(a, b *operand) float64 { return fromBool(a.float() <= b.float()) }},
	{">=", "", precCompare, 2, func(a, b *operand) float64 { return fromBool(a.float() >= b.float()) }},
	{"<", "", precCompare, 2, func(a, b *operand) float64 { return fromBool(a.float() < b.float()) }},
	{">", "", precCompare, 2, func(a, b *operand) float64 { return fromBool(a.float() > b.float()) }},
	{"in", "", precCompare, 2, func(a, b *operand) float64 { return fromBool(isIn(a, b)) }},
	{"+", "", precSum, 2, func(a, b *operand) float64 { return a.float() + b.float() }},
	{"-", "", precSum, 2, func(a, b *operand) float64 { return a.float() - b.float() }},
	{"**", "", precPower, 2, func(a, b *operand) float64 { return num.Pow(a.float(), b.float()) }},
	{"*", "", precProduct, 2, func(a, b *operand) float64 { return a.float() * b.float() }},
	{"/", "", precProduct, 2, func(a, b *operand) float64 { return a.float() / b.float() }},
	{"%", "", precProduct, 2, func(a, b *operand) float64 { return num.Mod(a.float(), b.float()) }},
	{"!", "not", precNot, 1, func(a, _ *operand) float64 { return fromBool(!a.isTrue()) }},
	{symbol: "(", precedence: precParenthesis},
	{symbol: ")", precedence: precParenthesis},
}
