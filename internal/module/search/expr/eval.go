package expr

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/sys/budget"
)

// A compiled expression is a tree of Expr. Each node holds the function that evaluates it, so evaluation needs no
// switch over kinds of nodes. The parser takes these functions from the table of operators below, or from the table in
// functions.go.
//
// They return no errors. They note the first one in the frame and go on, and evaluate looks at it in the end. The frame
// also counts the bytes that functions produce, because nested calls such as format() can multiply the size of a row.

const (
	// maxProduced is how many bytes the functions of one evaluation may produce.
	maxProduced = 64 << 20
	// Without a budget, they may produce baseProduced bytes and rowFactor times the size of the row.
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
	value Value  // of a literal
	slot  int    // of a property
	name  string // of a property or a function
}

// frame is one evaluation. After its first error, values mean nothing.
type frame struct {
	row   []Value
	stack []Value // the arguments of functions
	err   error

	budget   *budget.Budget
	produced int // bytes
	limit    int // of produced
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

// Eval computes e over a row that has all its slots. To use a missing value is an error,
// except in exists().
func (e *Expr) Eval(row []Value) (Value, error) {
	return e.evaluate(&frame{row: row, limit: min(baseProduced+rowFactor*Size(row...), maxProduced)})
}

// Evaluator computes expressions for a command. It reuses its memory from row to row. The zero value is ready.
type Evaluator struct{ frame frame }

// Eval is Expr.Eval with a budget, which pays for the work and for temporary values.
func (ev *Evaluator) Eval(e *Expr, row []Value, b *budget.Budget) (Value, error) {
	f := &ev.frame
	*f = frame{row: row, stack: f.stack[:0], budget: b, limit: maxProduced}
	v, err := e.evaluate(f)
	clear(f.stack[:cap(f.stack)]) // the arguments may be large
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
	return f.fail(command.Errorf("%s: has no value, consider using EXISTS if applicable", e.name))
}

// present is exists(@property). Unlike property, it does not fail for a missing value.
func present(e *Expr, f *frame) Value { return boolean(f.row[e.slot].Kind() != KindMissing) }

func not(e *Expr, f *frame) Value { return boolean(!f.value(e.args[0]).True()) }

func and(e *Expr, f *frame) Value {
	return boolean(f.value(e.args[0]).True() && f.value(e.args[1]).True())
}

func or(e *Expr, f *frame) Value {
	return boolean(f.value(e.args[0]).True() || f.value(e.args[1]).True())
}

// choose is the function case, which evaluates only the branch that it takes.
func choose(e *Expr, f *frame) Value {
	if f.value(e.args[0]).True() {
		return f.value(e.args[1])
	}
	return f.value(e.args[2])
}

// equality makes == and !=. A number and a string that spells none are just unequal, whereas ordering fails for them.
func equality(want bool) func(*Expr, *frame) Value {
	return func(e *Expr, f *frame) Value {
		order, _ := Compare(f.value(e.args[0]), f.value(e.args[1]))
		return boolean((order == 0) == want)
	}
}

// ordering makes <, <=, >= and >. The result is true if Compare gives low or high, and neither operand is NaN.
func ordering(low, high int) func(*Expr, *frame) Value {
	return func(e *Expr, f *frame) Value {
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

// divide gives NaN for a divisor of 0, and not an infinity.
func divide(x, y float64) float64 {
	if y == 0 {
		return math.NaN()
	}
	return x / y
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
	"/":  {precProduct, arithmetic(divide)},
	"%":  {precProduct, arithmetic(func(x, y float64) float64 { return num.Mod(math.Trunc(x), math.Trunc(y)) })},
	"^":  {precPower, arithmetic(num.Pow)},
}
