// Package filter is the language of VSIM's FILTER: conditions on the members of a JSON object, such as
//
//	.year >= 1980 and .genre in ["drama", "comedy"]
//
// A filter is compiled to postfix form and runs on a stack. So neither step recurses, however deeply it is nested.
//
// An object matches only if it has every member that the filter names, even one that could not change the result.
package filter

import (
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json/jsondoc"
)

// token is an operator, or an operand if op is nil.
type token struct {
	op *operator
	operand
}

// Filter is a compiled filter. It is not safe for concurrent use.
type Filter struct {
	program []token // in postfix order
	budget  *budget.Budget

	// Match reuses this memory.
	stack  []operand
	items  []operand // backing array for the lists on the stack
	parser jsondoc.Parser
}

const (
	// Each object allows this much work, so that a usual filter is never refused just because the set is large.
	stepsPerObject = 256
	stepsPerByte   = 2 // extra steps allowed per byte of the object's JSON

	bytesPerStep = 8 // bytes of text compared or parsed as numbers per step
)

// cost is the most steps that any operator takes with these operands. That is "in", which reads a for each item of b.
func cost(a, b *operand) int {
	readA := 1 + len(a.text)/bytesPerStep
	readB := len(b.text) / bytesPerStep
	return 2 + readA*(1+len(b.items)) + readB
}

// Match reports whether the JSON text passes the filter. An empty text never does, and no text does once the budget is
// spent. Invalid text passes only a filter that names no member.
func (f *Filter) Match(json []byte) bool {
	if len(json) == 0 || f.budget.Spent() {
		return false
	}
	f.budget.Allow(stepsPerObject + stepsPerByte*len(json))
	object, err := f.parser.Parse(json)
	isObject := err == nil && object.Kind() == jsondoc.Object

	f.stack = f.stack[:0]
	f.items = f.items[:0]
	for i := range f.program {
		t := &f.program[i]
		switch {
		case t.op != nil:
			first := len(f.stack) - t.op.operands
			a, b := &f.stack[first], &f.stack[len(f.stack)-1]
			if !f.budget.Work(cost(a, b)) {
				return false
			}
			result := operand{number: t.op.apply(a, b)}
			f.stack = append(f.stack[:first], result)
		case t.kind == member:
			if !isObject || !f.pushMember(object, t.text) {
				return false
			}
		default:
			f.stack = append(f.stack, t.operand)
		}
	}
	return f.stack[0].isTrue()
}

// pushMember pushes the value of a member. It fails unless that is a scalar or an array of scalars.
func (f *Filter) pushMember(object jsondoc.Value, name []byte) bool {
	v, found := object.Member(name)
	scanned := object.Len() / 2 // a parsed object has no index
	if !f.budget.Work(scanned) || !found {
		return false
	}

	switch v.Kind() {
	case jsondoc.Object:
		return false
	case jsondoc.Array:
		return f.pushList(v)
	}
	f.stack = append(f.stack, scalar(v))
	return true
}

func (f *Filter) pushList(array jsondoc.Value) bool {
	items, ok := budget.Grow(f.budget, f.items, array.Len())
	if !ok || !f.budget.Work(array.Len()) {
		return false
	}
	f.items = items

	first := len(f.items)
	for item := range array.Elements() {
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
		return operand{number: fromBool(v.Bool())}
	case jsondoc.String:
		return operand{kind: text, text: v.Bytes()}
	}
	return operand{number: v.Float()}
}
