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
	opExists
	opAnd
	opOr
)

// comparisons are the tokens of the operators between terms. None follows its own prefix.
var comparisons = [...]string{
	opEqual: "==", opUnequal: "!=", opAtMost: "<=", opAtLeast: ">=", opLess: "<", opGreater: ">", opMatches: "=~",
}

// test is the condition of a filter.
type test struct {
	op            operator
	left, right   term
	first, second *test // of opAnd and opOr
}

type term struct {
	origin  byte // '@' or '$'; 0 for a literal
	steps   []step
	literal jsondoc.Value
}

// valueOf evaluates a term. A path has a value only if it has exactly one match.
func (f *Finder) valueOf(t *term, current jsondoc.Value) (v jsondoc.Value, ok bool) {
	switch t.origin {
	case 0:
		return t.literal, true
	case '$':
		current = f.root
	}
	matches := 0
	f.walk(current, t.steps, func(match jsondoc.Value) bool {
		v, matches = match, matches+1
		return matches == 1
	})
	return v, matches == 1
}

func (f *Finder) holds(t *test, current jsondoc.Value) bool {
	switch {
	case !f.spend(1):
		return false
	case t.op == opAnd:
		return f.holds(t.first, current) && f.holds(t.second, current)
	case t.op == opOr:
		return f.holds(t.first, current) || f.holds(t.second, current)
	}
	a, hasA := f.valueOf(&t.left, current)
	if t.op == opExists {
		return hasA
	}
	b, hasB := f.valueOf(&t.right, current)
	switch {
	case !hasA || !hasB || a.Kind() != b.Kind() && !(a.Kind().IsNumber() && b.Kind().IsNumber()):
		return t.op == opUnequal
	case t.op == opMatches:
		return a.Kind() == jsondoc.String && f.matches(a.Bytes(), b.Bytes())
	case t.op <= opUnequal && t.left.origin != 0 && t.right.origin != 0:
		// Two values of the document must be of the same kind, even if they are numbers.
		equal := a.Len() == b.Len() && f.spend(f.sizeOf(a)/bytesPerVisit) && a.Equal(b)
		return equal == (t.op == opEqual)
	}
	return !a.Kind().IsContainer() && f.spend(min(a.Len(), b.Len())/bytesPerVisit) && accepts[t.op][compare(a, b)+1]
}

// accepts says whether an operator holds if the left side is less, equal and greater.
var accepts = [...][3]bool{
	opEqual: {false, true, false}, opUnequal: {true, false, true},
	opAtMost: {true, true, false}, opAtLeast: {false, true, true},
	opLess: {true, false, false}, opGreater: {false, false, true},
}

// compare orders two numbers, or two scalars of the same kind.
func compare(a, b jsondoc.Value) int {
	switch {
	case a.Kind() == jsondoc.String:
		return bytes.Compare(a.Bytes(), b.Bytes())
	case a.Kind() == jsondoc.Int && b.Kind() == jsondoc.Int:
		return cmp.Compare(a.Int(), b.Int())
	case a.Kind().IsNumber():
		return cmp.Compare(a.Float(), b.Float())
	case a.Bool() == b.Bool():
		return 0
	case a.Bool():
		return 1
	}
	return -1
}
