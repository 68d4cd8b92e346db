package closed

import "sigrun/internal/script/lua/syntax"

// value is what is known about the result of an expression: a term (see formula.go), a builtin, a *variable or a
// *function. It is nil if nothing is known.
type value any

// constant is a string.
type constant string

// parameter stands for the argument of a function.
type parameter struct {
	escapes bool // the argument escapes, so a table may be modified
}

// element is the result of indexing a parameter.
type element struct {
	of    *parameter
	index int // from 1 on, or anyIndex
}

// anyIndex is an index that is not known. It may lie outside of the table.
const anyIndex = 0

// positive returns v if it is a positive integer, and otherwise 0.
func positive(v value) int {
	if s, ok := v.(scalar); ok && s.number > 0 && s.number == float64(int32(s.number)) {
		return int(s.number)
	}
	return 0
}

// termOf returns v if it is a term, and otherwise nil.
func termOf(v value) value {
	if size, _ := measure(v); size > maxFormula {
		return nil
	}
	return v
}

// variable is a local that its own function assigns to, or that goes through the items of a table constructor. All its
// values escape, but it can still serve as a key.
type variable struct {
	values []value // all that it may hold; never a *variable
	asKey  int     // a line in which it is used as a key, or 0
}

// function is the summary of a Lua function. It is complete once the body has been visited.
type function struct {
	needs
	tree      *syntax.Function
	params    []*parameter
	variables []*variable
}

// list is the values of a list of expressions.
type list struct {
	fixed    []value
	variadic bool  // the last expression is a call or "...", so any number of values follow
	rest     value // what is known about each variadic value
}

// at returns the value at index i. At run time it may be nil instead, if the list is shorter.
func (l list) at(i int) value {
	if i < len(l.fixed) {
		return l.fixed[i]
	}
	return l.rest
}

// from returns l without its first n values.
func (l list) from(n int) list {
	l.fixed = l.fixed[min(n, len(l.fixed)):]
	return l
}

// each returns the list of what f makes of each value.
func (l list) each(f func(value) value) list {
	mapped := list{make([]value, len(l.fixed)), l.variadic, f(l.rest)}
	for i, v := range l.fixed {
		mapped.fixed[i] = f(v)
	}
	return mapped
}

// escape notes that v goes where the analysis does not follow it.
func (a *analysis) escape(v value) {
	switch v := v.(type) {
	case *parameter:
		v.escapes = true
	case *function:
		a.apply(v, list{variadic: true})
	case builtin:
		if v.mustNotEscape() {
			a.giveUp("passes on a library or redis.call instead of calling it")
		}
	}
}

// escapeAll marks all values in l as escaping. It can ignore l.rest, which is an element or unknown.
func (a *analysis) escapeAll(l list) {
	for _, v := range l.fixed {
		a.escape(v)
	}
}

// read notes that v is indexed or iterated, and returns what its element at an index is.
func (a *analysis) read(v value, index int) value {
	if p, ok := v.(*parameter); ok {
		return element{p, index}
	}
	a.escape(v)
	return nil
}

// apply notes a call of f.
func (a *analysis) apply(f *function, args list) {
	a.inherit(f, args)
	for i, p := range f.params {
		a.read(args.at(i), anyIndex) // a summary says nothing about functions and builtins as arguments, so they escape
		if p.escapes {
			a.escape(args.at(i))
		}
	}
	a.escapeAll(args.from(len(f.params)))
}
