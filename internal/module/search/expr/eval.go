package expr

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
)

// A compiled expression is a tree of Expr. Each node holds the function that evaluates it, so evaluation needs no
// switch over kinds of nodes. The parser takes these functions from the table of operators below, or from the table in
// functions.go.
//
// These functions return no errors. They record the first error in the frame and continue, and evaluate checks it at
// the end. The frame also counts the bytes that functions produce, because nested calls such as format() can multiply
// the size of a row.

const (
	// maxProduced is how many bytes the functions of one evaluation may produce.
	maxProduced = 64 << 20
	// Without a budget, an evaluation may produce baseProduced bytes plus rowFactor times the size of the row.
	baseProduced = 4 << 20
	rowFactor    = 2
)

const (
	// bytesPerStep is how many bytes of values count as one step of a budget's work.
	bytesPerStep = 16
	// maxComparisons bounds the functions whose work can be quadratic.
	maxComparisons = 16 * maxProduced
)

const (
	errNotNumber = command.ReplyError("Could not convert value to a number")
	errTooLarge  = command.ReplyError("The value of the expression is too large")
)

// Expr is a compiled expression, or a part of one. Goroutines may share it.
type Expr struct {
	eval  func(e *Expr, f *frame) Value
	args  []*Expr
	value Value  // the constant, for a literal
	name  string // the property or function name

	isProperty bool
	slot       int // a property's position in the row
}

// frame is the state of one evaluation. Once err is set, computed values are meaningless.
type frame struct {
	row   []Value
	stack []Value // the arguments of functions
	err   error

	lenient bool // tolerate missing properties, as Admits requires

	budget   *budget.Budget
	produced int // bytes that functions have produced so far
	limit    int // maximum for produced
}

// produce reports whether a function may produce n more bytes.
func (f *frame) produce(n int) bool {
	f.produced += n
	switch {
	case f.produced > f.limit:
		f.fail(errTooLarge)
	case !f.budget.Take(n) || !f.budget.Work(1+n/bytesPerStep):
		f.fail(f.budget.Err())
	}
	return f.err == nil
}

func (f *frame) fail(err error) Value {
	if f.err == nil {
		f.err = err
	}
	return Value{}
}

func (f *frame) value(e *Expr) Value { return e.eval(e, f) }

// Admits reports whether e is true for row, which must have a slot for every property of e. It is used for the FILTER
// of an index, where there is no client to report an error to:
//
//   - A comparison with a missing property is false, and so is such a property as an operand of && or ||.
//   - Any other failure leaves the result unknown, unless the other operand of && or || decides it (Kleene's logic).
//   - An unknown result admits nothing.
func (e *Expr) Admits(row []Value) bool {
	v, _ := e.evaluate(&frame{row: row, lenient: true, limit: min(baseProduced+rowFactor*Size(row...), maxProduced)})
	return v.True()
}

// Evaluator computes expressions for a command. It reuses its memory from row to row. The zero value is ready.
type Evaluator struct{ frame frame }

// Eval computes e over a row that has all its slots. To use a missing value is an error, except in exists(). The budget
// pays for the work and for temporary values.
func (ev *Evaluator) Eval(e *Expr, row []Value, b *budget.Budget) (Value, error) {
	f := &ev.frame
	*f = frame{row: row, stack: f.stack[:0], budget: b, limit: maxProduced}
	v, err := e.evaluate(f)
	clear(f.stack[:cap(f.stack)]) // do not keep large arguments alive
	return v, err
}

func (e *Expr) evaluate(f *frame) (Value, error) {
	v := f.value(e)
	f.budget.Release(f.produced)
	if f.err == nil {
		return v, nil
	}
	return Value{}, f.err
}

func literal(e *Expr, _ *frame) Value { return e.value }

func property(e *Expr, f *frame) Value {
	if v := f.row[e.slot]; v.Kind() != KindMissing {
		return v
	}
	return f.fail(command.Errorf(noValue, e.name))
}

const noValue = "Could not find the value for a parameter name, consider using EXISTS if applicable for %s"

// lacks reports whether e is a property that the row does not have.
func (f *frame) lacks(e *Expr) bool { return e.isProperty && f.row[e.slot].Kind() == KindMissing }

// skips reports whether a comparison is false for lack of an operand.
func (f *frame) skips(e *Expr) bool { return f.lenient && (f.lacks(e.args[0]) || f.lacks(e.args[1])) }

// present is exists(@property). Unlike property, it does not fail for a missing value.
func present(e *Expr, f *frame) Value { return boolean(f.row[e.slot].Kind() != KindMissing) }

func not(e *Expr, f *frame) Value { return boolean(!f.value(e.args[0]).True()) }

func and(e *Expr, f *frame) Value {
	if f.lenient {
		return f.connect(e, false)
	}
	return boolean(f.value(e.args[0]).True() && f.value(e.args[1]).True())
}

func or(e *Expr, f *frame) Value {
	if f.lenient {
		return f.connect(e, true)
	}
	return boolean(f.value(e.args[0]).True() || f.value(e.args[1]).True())
}

// connect evaluates && (decisive is false) or || (decisive is true) for Admits. An operand whose truth value equals
// decisive settles the result, even if the other operand fails.
func (f *frame) connect(e *Expr, decisive bool) Value {
	earlier := f.err
	var unknown error
	for _, operand := range e.args {
		truth := !f.lacks(operand) && f.value(operand).True()
		switch {
		case earlier != nil || f.err == errTooLarge:
			return Value{}
		case f.err != nil:
			unknown, f.err = f.err, nil
		case truth == decisive:
			return boolean(decisive)
		}
	}
	f.err = unknown
	return boolean(!decisive)
}

// choose implements case(), which evaluates only the branch that it takes.
func choose(e *Expr, f *frame) Value {
	if f.value(e.args[0]).True() {
		return f.value(e.args[1])
	}
	return f.value(e.args[2])
}

// equality makes == and !=. A number and a non-numeric string are simply unequal, whereas < and > fail for them.
func equality(want bool) func(*Expr, *frame) Value {
	return func(e *Expr, f *frame) Value {
		if f.skips(e) {
			return boolean(false)
		}
		order, _ := Compare(f.value(e.args[0]), f.value(e.args[1]))
		return boolean((order == 0) == want)
	}
}

// ordering makes <, <=, >= and >. The result is true if Compare gives low or high, and neither operand is NaN.
func ordering(low, high int) func(*Expr, *frame) Value {
	return func(e *Expr, f *frame) Value {
		if f.skips(e) {
			return boolean(false)
		}
		a, b := f.value(e.args[0]), f.value(e.args[1])
		order, ok := Compare(a, b)
		if !ok {
			return f.fail(command.Errorf("Error converting string '%s' to number", a.text+b.text))
		}
		hasNaN := math.IsNaN(a.number) || math.IsNaN(b.number)
		return boolean(!hasNaN && (order == low || order == high))
	}
}

func arithmetic(op func(x, y float64) float64) func(*Expr, *frame) Value {
	return func(e *Expr, f *frame) Value {
		x, okX := f.value(e.args[0]).Float()
		y, okY := f.value(e.args[1]).Float()
		if !okX || !okY {
			return f.fail(errNotNumber)
		}
		return Number(op(x, y))
	}
}

// How tightly operators bind, as in Redis 8.
const (
	precOr = iota + 1
	precAnd
	precComparison
	precSum
	precProduct
	precPower
)

var operators = map[string]struct {
	precedence int
	eval       func(*Expr, *frame) Value
}{
	"||": {precOr, or},
	"&&": {precAnd, and},
	"==": {precComparison, equality(true)},
	"!=": {precComparison, equality(false)},
	"<":  {precComparison, ordering(-1, -1)},
	"<=": {precComparison, ordering(-1, 0)},
	">=": {precComparison, ordering(0, 1)},
	">":  {precComparison, ordering(1, 1)},
	"+":  {precSum, arithmetic(func(x, y float64) float64 { return x + y })},
	"-":  {precSum, arithmetic(func(x, y float64) float64 { return x - y })},
	"*":  {precProduct, arithmetic(func(x, y float64) float64 { return x * y })},
	"/":  {precProduct, arithmetic(func(x, y float64) float64 { return x / y })},
	"%":  {precProduct, arithmetic(num.Mod)},
	"^":  {precPower, arithmetic(num.Pow)},
}
