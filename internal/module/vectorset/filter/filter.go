// Package filter is the language of VSIM's FILTER: conditions on the members of a JSON
// object, such as
//
//	.year >= 1980 and .genre in ["drama", "comedy"]
//
// A filter is compiled to postfix form, so neither step recurses. An object matches only if
// it has every member that the filter names.
package filter

import (
	"bytes"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/sys/budget"
)

type kind uint8

const (
	number kind = iota
	text
	list
	null
	member // only in programs: the value of the member that text names
)

type operand struct {
	kind     kind
	number   float64
	text     []byte
	items    []operand // of a list in the attributes
	literals *literals // of a list in the filter
}

// float takes whatever is no number and spells none for 0.
func (v *operand) float() float64 {
	if v.kind == text {
		if f, ok := num.ParseBound(v.text); ok {
			return f
		}
	}
	return v.number
}

func (v *operand) truth() bool { return v.number != 0 || len(v.text) > 0 || v.kind == list }

func equal(a, b *operand) bool {
	switch {
	case a.kind == text && b.kind == text:
		return bytes.Equal(a.text, b.text)
	case a.kind == null || b.kind == null:
		return a.kind == b.kind
	}
	return a.float() == b.float()
}

func within(a, b *operand) bool {
	if a.kind == text && b.kind == text {
		return bytes.Contains(b.text, a.text)
	}
	if b.literals != nil {
		return b.literals.has(a)
	}
	return slices.ContainsFunc(b.items, func(item operand) bool { return equal(a, &item) })
}

func bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

type operator struct {
	name, word string
	binds      int
	operands   int
	apply      func(a, b *operand) float64
}

// bindsRight is the least binding power of the operators that group from the right.
const bindsRight = 6

// operators has each name before its prefixes.
var operators = [...]operator{
	{"||", "or", 1, 2, func(a, b *operand) float64 { return bit(a.truth() || b.truth()) }},
	{"&&", "and", 2, 2, func(a, b *operand) float64 { return bit(a.truth() && b.truth()) }},
	{"==", "", 3, 2, func(a, b *operand) float64 { return bit(equal(a, b)) }},
	{"!=", "", 3, 2, func(a, b *operand) float64 { return bit(!equal(a, b)) }},
	{"<=", "", 3, 2, func(a, b *operand) float64 { return bit(a.float() <= b.float()) }},
	{">=", "", 3, 2, func(a, b *operand) float64 { return bit(a.float() >= b.float()) }},
	{"<", "", 3, 2, func(a, b *operand) float64 { return bit(a.float() < b.float()) }},
	{">", "", 3, 2, func(a, b *operand) float64 { return bit(a.float() > b.float()) }},
	{"in", "", 3, 2, func(a, b *operand) float64 { return bit(within(a, b)) }},
	{"+", "", 4, 2, func(a, b *operand) float64 { return a.float() + b.float() }},
	{"-", "", 4, 2, func(a, b *operand) float64 { return a.float() - b.float() }},
	{"**", "", 6, 2, func(a, b *operand) float64 { return num.Pow(a.float(), b.float()) }},
	{"*", "", 5, 2, func(a, b *operand) float64 { return a.float() * b.float() }},
	{"/", "", 5, 2, func(a, b *operand) float64 { return a.float() / b.float() }},
	{"%", "", 5, 2, func(a, b *operand) float64 { return num.Mod(a.float(), b.float()) }},
	{"!", "not", 7, 1, func(a, _ *operand) float64 { return bit(!a.truth()) }},
	{name: "("},
	{name: ")"},
}

// token is an operator, or else an operand.
type token struct {
	op *operator
	operand
}

// Filter is a compiled filter. It is not safe for concurrent use.
type Filter struct {
	program []token
	stack   []operand
	items   []operand // of the lists on the stack
	parser  jsondoc.Parser
	budget  *budget.Budget
}

const (
	// freeSteps is the work for each element that is never refused, beyond one pass over its attributes.
	freeSteps    = 256
	bytesPerStep = 8 // of texts that are compared or read as numbers
)

// steps is the most work that an operator has with these operands.
func steps(a, b *operand) int {
	return 2 + (1+len(a.text)/bytesPerStep)*(1+len(b.items)) + len(b.text)/bytesPerStep
}

// Match reports whether the JSON text passes. An empty text never does, and none does once the
// budget is spent.
func (f *Filter) Match(json []byte) bool {
	if len(json) == 0 || f.budget.Spent() {
		return false
	}
	f.budget.Allow(freeSteps + 2*len(json))
	doc, err := f.parser.Parse(json)
	f.stack, f.items = f.stack[:0], f.items[:0]
	for i := range f.program {
		switch t := &f.program[i]; {
		case t.op != nil:
			first := len(f.stack) - t.op.operands
			a, b := &f.stack[first], &f.stack[len(f.stack)-1]
			if !f.budget.Work(steps(a, b)) {
				return false
			}
			f.stack = append(f.stack[:first], operand{number: t.op.apply(a, b)})
		case t.kind != member:
			f.stack = append(f.stack, t.operand)
		case err != nil || doc.Kind() != jsondoc.Object || !f.push(doc, t.text):
			return false
		}
	}
	return f.stack[0].truth()
}

// push pushes a member, if there is one that is a scalar or an array of scalars.
func (f *Filter) push(doc jsondoc.Value, name []byte) bool {
	v, found := doc.Member(name)
	if !f.budget.Work(doc.Len() / 2) { // a parsed object has no index
		return false
	}
	if !found || v.Kind() == jsondoc.Object {
		return false
	}
	if v.Kind() != jsondoc.Array {
		f.stack = append(f.stack, scalar(v))
		return true
	}
	first := len(f.items)
	room, ok := budget.Grow(f.budget, f.items, v.Len())
	if !ok || !f.budget.Work(v.Len()) {
		return false
	}
	f.items = room
	for item := range v.Elements() {
		if item.Kind().IsContainer() {
			return false
		}
		f.items = append(f.items, scalar(item))
	}
	f.stack = append(f.stack, operand{kind: list, items: f.items[first:]})
	return true
}

func scalar(v jsondoc.Value) operand {
	switch v.Kind() {
	case jsondoc.Null:
		return operand{kind: null}
	case jsondoc.Bool:
		return operand{number: bit(v.Bool())}
	case jsondoc.String:
		return operand{kind: text, text: v.Bytes()}
	}
	return operand{number: v.Float()}
}
