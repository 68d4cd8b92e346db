package lua

import "sigrun/internal/lua/syntax"

// genArith makes arithmetic, with the commonest operators and operands unrolled.
func genArith(e *syntax.BinaryExpr) eval {
	sa, sb := nameOf(e.X, e.Line), nameOf(e.Y, e.Line)
	op := e.Op
	if c, ok := e.Y.(syntax.ConstExpr); ok && constant(c).IsNumber() && (op == '+' || op == '-') {
		a, n, con := genExpr(e.X), constant(c).n, constant(c)
		if op == '-' {
			return func(f *frame) Value {
				x := a(f)
				if x.o == &numberObject {
					return Value{&numberObject, x.n - n}
				}
				return f.arithSlow('-', x, con, sa, sb)
			}
		}
		return func(f *frame) Value {
			x := a(f)
			if x.o == &numberObject {
				return Value{&numberObject, x.n + n}
			}
			return f.arithSlow('+', x, con, sa, sb)
		}
	}
	a, b := genExpr(e.X), genExpr(e.Y)
	switch op {
	case '+':
		return func(f *frame) Value {
			x := a(f)
			y := b(f)
			if x.o == &numberObject && y.o == &numberObject {
				return Value{&numberObject, x.n + y.n}
			}
			return f.arithSlow('+', x, y, sa, sb)
		}
	case '-':
		return func(f *frame) Value {
			x := a(f)
			y := b(f)
			if x.o == &numberObject && y.o == &numberObject {
				return Value{&numberObject, x.n - y.n}
			}
			return f.arithSlow('-', x, y, sa, sb)
		}
	case '*':
		return func(f *frame) Value {
			x := a(f)
			y := b(f)
			if x.o == &numberObject && y.o == &numberObject {
				return Value{&numberObject, x.n * y.n}
			}
			return f.arithSlow('*', x, y, sa, sb)
		}
	}
	return func(f *frame) Value {
		x := a(f)
		y := b(f)
		if x.o == &numberObject && y.o == &numberObject {
			return Value{&numberObject, arith(op, x.n, y.n)}
		}
		return f.arithSlow(op, x, y, sa, sb)
	}
}

// genTest makes a condition.
func genTest(e syntax.Expr) test {
	switch e := e.(type) {
	case *syntax.NotExpr:
		a := genTest(e.X)
		return func(f *frame) bool { return !a(f) }
	case *syntax.AndExpr:
		a, b := genTest(e.X), genTest(e.Y)
		return func(f *frame) bool { return a(f) && b(f) }
	case *syntax.OrExpr:
		a, b := genTest(e.X), genTest(e.Y)
		return func(f *frame) bool { return a(f) || b(f) }
	case *syntax.ParenExpr:
		return genTest(e.X)
	case *syntax.BinaryExpr:
		if _, ok := arithEvents[e.Op]; !ok {
			return genCompare(e)
		}
	}
	v := genExpr(e)
	return func(f *frame) bool { return v(f).Truth() }
}

func genCompare(e *syntax.BinaryExpr) test {
	a, b, s := genOperands(e)
	switch e.Op {
	case '=':
		return func(f *frame) bool {
			x := a(f)
			y := b(f)
			if x.o == y.o && x.o == &numberObject {
				return x.n == y.n
			}
			return f.equal(x, y, s)
		}
	case '!':
		return func(f *frame) bool {
			x := a(f)
			return !f.equal(x, b(f), s)
		}
	case '<':
		return func(f *frame) bool {
			x := a(f)
			return f.less(x, b(f), s)
		}
	case '>':
		return func(f *frame) bool {
			x := a(f)
			return f.less(b(f), x, s)
		}
	case 'l':
		return func(f *frame) bool {
			x := a(f)
			return f.lessEqual(x, b(f), s)
		}
	}
	return func(f *frame) bool {
		x := a(f)
		return f.lessEqual(b(f), x, s)
	}
}

// genOperands keeps the left operand of a comparison on the stack while the right one is computed by other code.
func genOperands(e *syntax.BinaryExpr) (a, b eval, s *site) {
	a, b, s = genExpr(e.X), genExpr(e.Y), &site{line: e.Line}
	if !calls(e.Y) || !calls(e.X) {
		return a, b, s
	}
	left, right := a, b
	a = func(f *frame) Value {
		v := left(f)
		at := f.t.push(1)
		f.t.stack[at] = v
		return v
	}
	b = func(f *frame) Value {
		v := right(f)
		f.t.top--
		return v
	}
	return a, b, s
}
