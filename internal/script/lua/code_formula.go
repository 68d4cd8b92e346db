package lua

import (
	"math"

	"sigrun/internal/script/lua/syntax"
)

// A formula computes arithmetic on registers and numeric constants, such as n + i % 7, in plain floats.
//
// The general closure of an operator spends most of its time on finding out where its operands are and what types they
// have. A formula has one closure for each operator too, but specialized for the places of the operands. It has no
// error path either: a register that holds no number reads as NaN, which every operator passes on. Whoever gets NaN
// evaluates the expression again with the general closures. That is safe, because a formula has no side effects.
type formula func(regs []Value) float64

// term is an operand of a formula: another formula, else a register, else a constant.
type term struct {
	formula  formula
	slot     int // -1 for a constant
	constant float64
}

// operation is an operator with two terms. The outermost operation of an expression delivers the result itself, which
// saves a call.
type operation interface {
	genFormula() formula
	genValue(general eval) eval
	genSet(slot int, general exec) exec
}

// These types pass constants to specialized. Go compiles generic code anew for each array type, and drops the
// branches that the array's length rules out.
type (
	placeTag interface {
		[inFormula]byte | [inRegister]byte | [inConstant]byte
	}
	operatorTag interface {
		['+']byte | ['-']byte | ['*']byte | ['/']byte | ['%']byte
	}
)

const (
	inFormula = iota
	inRegister
	inConstant
)

var operations = map[byte]func(x, y term) operation{
	'+': placeLeft[['+']byte], '-': placeLeft[['-']byte], '*': placeLeft[['*']byte], '/': placeLeft[['/']byte],
	'%': placeLeft[['%']byte],
}

// maxFormulaDepth keeps compilation linear: in a long expression, asOperation may be tried at every operator.
const maxFormulaDepth = 8

// asOperation returns nil unless e is arithmetic on registers and numeric constants, at most depth operators deep.
func asOperation(e syntax.Expr, depth int) operation {
	b, ok := plain(e).(*syntax.BinaryExpr)
	if !ok || operations[b.Op] == nil || depth == 0 {
		return nil
	}
	x, okX := asTerm(b.X, depth-1)
	y, okY := asTerm(b.Y, depth-1)
	if !okX || !okY {
		return nil
	}
	return operations[b.Op](x, y)
}

func asTerm(e syntax.Expr, depth int) (term, bool) {
	if op := asOperation(e, depth); op != nil {
		return term{formula: op.genFormula()}, true
	}
	o, ok := inPlace(e)
	return term{slot: o.slot, constant: o.constant.n}, ok && (o.slot >= 0 || o.constant.IsNumber())
}

func placeLeft[Op operatorTag](x, y term) operation {
	switch {
	case x.formula != nil:
		return placeRight[Op, [inFormula]byte](x, y)
	case x.slot >= 0:
		return placeRight[Op, [inRegister]byte](x, y)
	}
	return placeRight[Op, [inConstant]byte](x, y)
}

func placeRight[Op operatorTag, X placeTag](x, y term) operation {
	switch {
	case y.formula != nil:
		return specialized[Op, X, [inFormula]byte]{x, y}
	case y.slot >= 0:
		return specialized[Op, X, [inRegister]byte]{x, y}
	}
	return specialized[Op, X, [inConstant]byte]{x, y}
}

// specialized is an operation whose operator and places are known when Go compiles it.
type specialized[Op operatorTag, X, Y placeTag] struct{ x, y term }

//go:noinline
func (s specialized[Op, X, Y]) genFormula() formula {
	x, y := s.x, s.y
	return func(regs []Value) float64 {
		return compute(len(*new(Op)), x.read(len(*new(X)), regs, x.formula), y.read(len(*new(Y)), regs, y.formula))
	}
}

//go:noinline
func (s specialized[Op, X, Y]) genValue(general eval) eval {
	x, y := s.x, s.y
	return func(f *frame) Value {
		n := compute(len(*new(Op)), x.read(len(*new(X)), f.regs, x.formula), y.read(len(*new(Y)), f.regs, y.formula))
		if math.IsNaN(n) {
			return general(f)
		}
		return Number(n)
	}
}

//go:noinline
func (s specialized[Op, X, Y]) genSet(slot int, general exec) exec {
	x, y := s.x, s.y
	return func(f *frame) signal {
		n := compute(len(*new(Op)), x.read(len(*new(X)), f.regs, x.formula), y.read(len(*new(Y)), f.regs, y.formula))
		if math.IsNaN(n) {
			return general(f)
		}
		f.regs[slot].setNumber(n)
		return next
	}
}

// read returns the term's number, or NaN. It takes t.formula as a parameter to be inlined; see operand.read.
func (t term) read(place int, regs []Value, inner formula) float64 {
	switch {
	case place == inFormula:
		return inner(regs)
	case place == inConstant:
		return t.constant
	case regs[t.slot].IsNumber():
		return regs[t.slot].n
	}
	return math.NaN()
}

func compute(op int, x, y float64) float64 {
	switch op {
	case '+':
		return x + y
	case '-':
		return x - y
	case '*':
		return x * y
	case '/':
		return x / y
	}
	return modulo(x, y)
}
