package jsonpath

import (
	"iter"

	"sigrun/internal/module/json/jsondoc"
)

type exprKind uint8

const (
	// These have a result.
	literal exprKind = iota
	query
	call // a function call or an arithmetic operation

	// These are true or false.
	comparison
	negation
	conjunction
	disjunction
)

// expr is a node in the tree of an expression. It is immutable.
type expr struct {
	kind        exprKind
	left, right *expr // the operands or arguments; right is nil if there is only one

	literal  []jsondoc.Value // one value
	function *function       // set if kind is call
	operator *operator       // set if kind is comparison

	// These are for a query.
	selectors []selector
	fromRoot  bool // the query starts with "$", not "@"
	singular  bool
}

// isBoolean reports whether e is a boolean literal or a call that returns a boolean. A filter tests the value of such
// an expression; for any other operand, it tests whether there is a result.
func (e *expr) isBoolean() bool {
	if e.kind == literal {
		return e.literal[0].Kind() == jsondoc.Bool
	}
	return e.kind == call && e.function.result == logicalType
}

// isStandardValue reports whether e calls a function of RFC 9535 that returns a value.
func (e *expr) isStandardValue() bool { return e.kind == call && e.function.result == valueType }

// isComparable reports whether RFC 9535 lets e be an operand, and so defines what its absence compares to.
func (e *expr) isComparable() bool { return e.singular || e.isStandardValue() }

// form is the kind of a result.
type form uint8

const (
	single form = iota // one value, or none, which RFC 9535 calls Nothing
	nodes              // the matches of a query that is not singular
	list               // what keys() or append() have made; it acts both as an array and as several values
)

// result is the value of an expression. The zero value is Nothing.
type result struct {
	values []jsondoc.Value
	form   form
}

// value returns the only value of r. A query has one if it has exactly one match.
func (r result) value() (v jsondoc.Value, ok bool) {
	if len(r.values) != 1 || r.form == list {
		return jsondoc.Value{}, false
	}
	return r.values[0], true
}

// ofKind returns the only value of r, if it has the given kind.
func (r result) ofKind(kind jsondoc.Kind) (v jsondoc.Value, ok bool) {
	v, ok = r.value()
	return v, ok && v.Kind() == kind
}

// number returns the only value of r, if it is a number.
func (r result) number() (v jsondoc.Value, ok bool) {
	v, ok = r.value()
	return v, ok && v.Kind().IsNumber()
}

// elements yields the elements of an array, or the values of any result that can have several. So "$.a" and "$.a[*]"
// usually mean the same to a function. Any other single value has no elements.
func (r result) elements() iter.Seq[jsondoc.Value] {
	return func(yield func(jsondoc.Value) bool) {
		if array, ok := r.ofKind(jsondoc.Array); ok {
			array.Elements()(yield)
			return
		}
		for _, v := range r.values {
			if r.form == single || !yield(v) {
				return
			}
		}
	}
}

// holds reports whether the test e is true for the value current. Its result means nothing once f.err is set.
func (f *Finder) holds(e *expr, current jsondoc.Value) bool {
	if !f.spend(1) {
		return false
	}
	switch e.kind {
	case negation:
		return !f.holds(e.left, current)
	case conjunction:
		return f.holds(e.left, current) && f.holds(e.right, current)
	case disjunction:
		return f.holds(e.left, current) || f.holds(e.right, current)
	case query:
		exists := false
		f.walk(f.origin(e, current), e.selectors, func(jsondoc.Value) bool {
			exists = true
			return false
		})
		return exists
	}

	c := &f.calculator
	mark, size := c.mark(), c.computed.Size()
	var holds bool
	if e.kind == comparison {
		holds = f.compare(e, current)
	} else {
		r := f.evaluate(e, current)
		holds = len(r.values) > 0 && (!e.isBoolean() || r.values[0].Bool())
	}
	c.values = c.values[:mark]
	c.computed.Truncate(size)
	return holds
}

// origin is the value at which a query starts.
func (f *Finder) origin(query *expr, current jsondoc.Value) jsondoc.Value {
	if query.fromRoot {
		return f.root
	}
	return current
}

// evaluate returns the result of a literal, a query or a call. It is valid until the enclosing test ends.
func (f *Finder) evaluate(e *expr, current jsondoc.Value) result {
	switch {
	case e.kind == literal:
		return result{values: e.literal}
	case e.kind == call:
		return f.call(e, current)
	case e.singular:
		return f.lookUp(f.origin(e, current), e.selectors)
	}
	c := &f.calculator
	mark := c.mark()
	f.walk(f.origin(e, current), e.selectors, c.push)
	return c.pushedSince(mark, nodes)
}

// lookUp evaluates a singular query. It is a shortcut for the most frequent operand.
func (f *Finder) lookUp(v jsondoc.Value, selectors []selector) result {
	for i := range selectors {
		var position int
		v, position = f.child(v, &selectors[i])
		if !f.spend(visitCost) || position < 0 {
			return result{}
		}
	}
	return f.calculator.one(v)
}

func (f *Finder) call(e *expr, current jsondoc.Value) result {
	var b result
	a := f.argument(e.left, current)
	if e.right != nil {
		b = f.argument(e.right, current)
	}
	if !f.spend(visitCost) {
		return result{}
	}
	return e.function.call(&f.calculator, a, b)
}

// argument evaluates a function argument. A literal is charged by its size, because finding one of its elements takes a
// linear scan. In a document, only short arrays need such a scan.
func (f *Finder) argument(e *expr, current jsondoc.Value) result {
	if e.kind == literal {
		f.spend(e.literal[0].Size() / bytesPerCompare)
	}
	return f.evaluate(e, current)
}
