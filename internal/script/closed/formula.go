package closed

import (
	"bytes"
	"math"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/syntax"
)

// A term is a value that follows from constants and parameters alone: a constant, a scalar, a *parameter, an element or
// a formula. Once the parameters are KEYS and ARGV, it can be computed before the script starts. Terms are comparable.

// formula is an operation on one or two terms.
type formula struct {
	op     operator
	x, y   value
	size   int // the number of terms in it
	varies int // how many of them are elements at an unknown index
}

// operator is the Op of a syntax.BinaryExpr, or one of the following.
type operator byte

const (
	opConcat operator = iota
	opAnd
	opOr
	opNot
	opBoth // like opAnd, but made by both
	opToNumber
	opToString
	opFloor
	opCeil
	opFormatText    // %s
	opFormatInteger // %d
)

// maxFormula is the largest size of a formula. Without a limit, each line of a script could double it.
const maxFormula = 48

// measure returns the size of a term, and how many of its elements are at an unknown index. The size of any other
// value is above maxFormula.
func measure(v value) (size, varies int) {
	switch v := v.(type) {
	case constant, scalar, *parameter:
		return 1, 0
	case element:
		if v.index == anyIndex {
			return 1, 1
		}
		return 1, 0
	case formula:
		return v.size, v.varies
	}
	return maxFormula + 1, 0
}

// isFixed reports whether v is a term that has one value throughout a call of its function.
func isFixed(v value) bool {
	size, varies := measure(v)
	return size <= maxFormula && varies == 0
}

// compute returns the term for an operation, or nil. It allows one unknown index, so that a term has no more values
// than the script has arguments.
func compute(op operator, x, y value) value {
	xSize, xVaries := measure(x)
	ySize, yVaries := measure(y)
	f := formula{op, x, y, xSize + ySize + 1, xVaries + yVaries}
	if f.size > maxFormula || f.varies > 1 {
		return nil
	}
	return f
}

// unary is compute for an operator with one operand.
func unary(op operator, x value) value { return compute(op, x, scalar{}) }

// both returns a condition that holds at least whenever x and y do. The condition nil always holds.
func both(x, y value) value {
	switch {
	case !isFixed(x) && !isFixed(y):
		return nil
	case !isFixed(x):
		return y
	}
	if joined := compute(opBoth, x, y); isFixed(joined) {
		return joined
	}
	return x
}

// datum is a term's value in one run.
type datum struct {
	scalar
	text []byte
}

// scalar is nil, a boolean or a number. In a datum it can be of any kind.
type scalar struct {
	kind   kind
	number float64
}

type kind uint8

const (
	kindNil kind = iota
	kindFalse
	kindError // the script fails before it has the value, so it reaches no code that uses it
	kindTrue
	kindNumber
	kindString
	kindUnknown // a table, a text above maxText, or another result that is not worth computing
)

// maxText is the longest text that is computed or parsed before a script starts, in bytes. A script that does so with
// longer ones has to be preemptible.
const maxText = 1 << 10

func ofKind(k kind) datum      { return datum{scalar: scalar{kind: k}} }
func ofText(text []byte) datum { return datum{scalar{kind: kindString}, text} }
func ofNumber(n float64) datum { return datum{scalar: scalar{kindNumber, n}} }

func ofBool(b bool) datum {
	if b {
		return ofKind(kindTrue)
	}
	return ofKind(kindFalse)
}

// mayHold reports whether d, as a condition, may be true.
func (d datum) mayHold() bool { return d.kind >= kindTrue }

func (d datum) isFailure() bool { return d.kind == kindError || d.kind == kindUnknown }

func (d datum) toNumber() (float64, bool) {
	if d.kind == kindString {
		return syntax.ParseNumber(string(d.text))
	}
	return d.number, d.kind == kindNumber
}

// evaluator computes terms for one run.
type evaluator struct {
	keys, args [][]byte
	index      int    // stands for the unknown index
	buf        []byte // holds the computed texts
}

// The parameters to which a Plan refers.
var keysTable, argsTable = new(parameter), new(parameter)

func (e *evaluator) eval(v value) datum {
	switch v := v.(type) {
	case constant:
		from := len(e.buf)
		e.buf = append(e.buf, v...)
		return ofText(e.buf[from:])
	case scalar:
		return datum{scalar: v}
	case element:
		return e.element(v)
	case formula:
		return e.formula(v)
	}
	return ofKind(kindUnknown)
}

// lastIndex returns the highest value that matters for the unknown index of a term, or 0 if it has none.
func (e *evaluator) lastIndex(v value) int {
	switch v := v.(type) {
	case element:
		if v.index == anyIndex {
			return len(e.tableOf(v))
		}
	case formula:
		if v.varies > 0 {
			return max(e.lastIndex(v.x), e.lastIndex(v.y))
		}
	}
	return 0
}

func (e *evaluator) tableOf(v element) [][]byte {
	if v.of == keysTable {
		return e.keys
	}
	return e.args
}

func (e *evaluator) element(v element) datum {
	all, i := e.tableOf(v), v.index
	if i == anyIndex {
		i = e.index
	}
	switch {
	case i < 1 || i > len(all):
		return ofKind(kindNil)
	case len(all[i-1]) > maxText:
		return ofKind(kindUnknown)
	}
	return ofText(all[i-1])
}

func (e *evaluator) formula(f formula) datum {
	x := e.eval(f.x)
	if x.isFailure() {
		return x
	}
	switch f.op {
	case opAnd, opBoth, opOr:
		if x.mayHold() == (f.op == opOr) {
			return x
		}
		return e.eval(f.y)
	case opNot:
		return ofBool(!x.mayHold())
	case opToString:
		return e.toString(x)
	case opFormatText:
		if bytes.IndexByte(x.text, 0) >= 0 { // C may end the text there
			return ofKind(kindUnknown)
		}
		return x
	case opToNumber, opFloor, opCeil, opFormatInteger:
		return convert(f.op, x)
	}
	y := e.eval(f.y)
	switch {
	case y.isFailure():
		return y
	case f.op == opConcat:
		return e.concat(x, y)
	case f.op == '=' || f.op == '!':
		return ofBool((x.scalar == y.scalar && bytes.Equal(x.text, y.text)) == (f.op == '='))
	}
	a, isNumber := x.toNumber()
	b, isNumberToo := y.toNumber()
	if !isNumber || !isNumberToo {
		return ofKind(kindError)
	}
	return ofNumber(lua.Arith(byte(f.op), a, b))
}

func convert(op operator, x datum) datum {
	n, isNumber := x.toNumber()
	switch {
	case !isNumber && op == opToNumber:
		return ofKind(kindNil)
	case !isNumber:
		return ofKind(kindError)
	case op == opFloor:
		n = math.Floor(n)
	case op == opCeil:
		n = math.Ceil(n)
	case op == opFormatInteger && math.Abs(n) < 1e14: // concatenation writes all digits of these
		n = float64(int64(n))
	case op == opFormatInteger:
		return ofKind(kindUnknown)
	}
	return ofNumber(n)
}

func (e *evaluator) toString(x datum) datum {
	if x.kind == kindNumber || x.kind == kindString {
		return e.concat(x, ofText(nil))
	}
	return e.eval(map[kind]constant{kindNil: "nil", kindFalse: "false", kindTrue: "true"}[x.kind])
}

func (e *evaluator) concat(x, y datum) datum {
	from := len(e.buf)
	for _, d := range [...]datum{x, y} {
		switch d.kind {
		case kindString:
			e.buf = append(e.buf, d.text...)
		case kindNumber:
			e.buf = lua.Number(d.number).AppendText(e.buf)
		default:
			return ofKind(kindError)
		}
	}
	if len(e.buf)-from > maxText {
		return ofKind(kindUnknown)
	}
	return ofText(e.buf[from:])
}
