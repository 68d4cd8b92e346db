package closed

import "sigrun/internal/script/lua/syntax"

// value is what is known about the result of an expression: a constant, a builtin, a *parameter, an element, a
// *variable or a *function. It is nil if nothing is known.
type value any

// constant is a string, or a small integer in decimal.
type constant string

// parameter stands for the argument of a function, and collects what the function does with it.
type parameter struct {
	mustBeKey  bool // the argument is used as a key
	mustBeKeys bool // the argument's elements are used as keys
	escapes    bool // the argument escapes, so a table may be modified
}

// element is the result of indexing a parameter.
type element struct{ of *parameter }

// variable is a local that its own function assigns to. All its values escape, but it can still serve as a key.
type variable struct {
	values    []value // all that it may hold; never a *variable
	mustBeKey bool
}

// function is the summary of a Lua function. It is complete once the body has been visited.
type function struct {
	tree      *syntax.Function
	params    []*parameter
	variables []*variable
	open      bool // the function is open regardless of its arguments
}

// closedAsEntryPoint reports whether f is closed if its first argument is KEYS and the others are unknown.
func (f *function) closedAsEntryPoint() bool {
	for i, p := range f.params {
		holdsKeys := i == 0 && !p.escapes
		if p.mustBeKey || p.mustBeKeys && !holdsKeys {
			return false
		}
	}
	return !f.open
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

// giveUp marks the current function as open: it may touch undeclared keys or leave state behind.
func (a *analysis) giveUp() { a.current.open = true }

// escape notes that v goes where the analysis does not follow it.
func (a *analysis) escape(v value) {
	switch v := v.(type) {
	case *parameter:
		v.escapes = true
	case *function:
		a.apply(v, list{variadic: true})
	case builtin:
		if v.mustNotEscape() {
			a.giveUp()
		}
	}
}

// escapeAll marks all values in l as escaping. It can ignore l.rest, which is an element or unknown.
func (a *analysis) escapeAll(l list) {
	for _, v := range l.fixed {
		a.escape(v)
	}
}

// read notes that v is indexed or iterated, and returns what its elements are.
func (a *analysis) read(v value) value {
	if p, ok := v.(*parameter); ok {
		return element{p}
	}
	a.escape(v)
	return nil
}

// requireKey notes that the current function is closed only if v is a declared key or nil.
func (a *analysis) requireKey(v value) {
	switch v := v.(type) {
	case *parameter:
		v.mustBeKey = true
	case *variable:
		v.mustBeKey = true
	case element:
		v.of.mustBeKeys = true
	default:
		a.giveUp()
	}
}

// apply notes a call of f.
func (a *analysis) apply(f *function, args list) {
	if f.open {
		a.giveUp()
	}
	for i, p := range f.params {
		arg := args.at(i)
		elements := a.read(arg) // a summary says nothing about functions and builtins as arguments, so they escape
		if p.mustBeKey {
			a.requireKey(arg)
		}
		if p.mustBeKeys {
			a.requireKey(elements)
		}
		if p.escapes {
			a.escape(arg)
		}
	}
	a.escapeAll(args.from(len(f.params)))
}
