package lua

import "sigrun/internal/base/num"

// binary is the operands of an operator, with their names for errors.
type binary struct {
	x, y     operand
	atX, atY *site
}

// Each operator has a closure of its own, so that numbers need no second dispatch.
var (
	arithmetic = map[byte]func(*binary) eval{
		'+': genAdd, '-': genSub, '*': genMul, '/': genDiv, '%': genMod, '^': genPow,
	}
	comparisons = map[byte]func(*binary) test{'=': genEq, '!': genNe, '<': genLt, '>': genGt, 'l': genLe, 'g': genGe}
)

func genAdd(b *binary) eval {
	return func(f *frame) Value {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return Number(x.n + y.n)
		}
		return f.arithSlow('+', x, y, b.atX, b.atY)
	}
}

func genSub(b *binary) eval {
	return func(f *frame) Value {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return Number(x.n - y.n)
		}
		return f.arithSlow('-', x, y, b.atX, b.atY)
	}
}

func genMul(b *binary) eval {
	return func(f *frame) Value {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return Number(x.n * y.n)
		}
		return f.arithSlow('*', x, y, b.atX, b.atY)
	}
}

func genDiv(b *binary) eval {
	return func(f *frame) Value {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return Number(x.n / y.n)
		}
		return f.arithSlow('/', x, y, b.atX, b.atY)
	}
}

func genMod(b *binary) eval {
	return func(f *frame) Value {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return Number(modulo(x.n, y.n))
		}
		return f.arithSlow('%', x, y, b.atX, b.atY)
	}
}

func genPow(b *binary) eval {
	return func(f *frame) Value {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return Number(num.Pow(x.n, y.n))
		}
		return f.arithSlow('^', x, y, b.atX, b.atY)
	}
}

func genEq(b *binary) test {
	return func(f *frame) bool {
		x, y := b.x.get(f), b.y.get(f)
		if x.o == y.o {
			return x.n == y.n
		}
		return f.equal(x, y, b.atX)
	}
}

func genNe(b *binary) test {
	return func(f *frame) bool {
		x, y := b.x.get(f), b.y.get(f)
		if x.o == y.o {
			return x.n != y.n
		}
		return !f.equal(x, y, b.atX)
	}
}

func genLt(b *binary) test {
	return func(f *frame) bool {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return x.n < y.n
		}
		return f.less(x, y, b.atX)
	}
}

func genGt(b *binary) test {
	return func(f *frame) bool {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return x.n > y.n
		}
		return f.less(y, x, b.atX)
	}
}

func genLe(b *binary) test {
	return func(f *frame) bool {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return x.n <= y.n
		}
		return f.lessEqual(x, y, b.atX)
	}
}

func genGe(b *binary) test {
	return func(f *frame) bool {
		x, y := b.x.get(f), b.y.get(f)
		if x.IsNumber() && y.IsNumber() {
			return x.n >= y.n
		}
		return f.lessEqual(y, x, b.atX)
	}
}

// keepLeft holds x on the stack while y is computed, so that it counts as reachable.
func (b *binary) keepLeft() {
	x, y := b.x, b.y
	b.x = computed(func(f *frame) Value {
		v := x.get(f)
		f.t.Keep(v)
		return v
	})
	b.y = computed(func(f *frame) Value {
		v := y.get(f)
		f.t.top--
		return v
	})
}

// rightFirst computes y before it reads x, which is a variable.
func (b *binary) rightFirst() {
	x, y := b.x, b.y
	b.x = computed(func(f *frame) Value {
		f.t.Keep(y.get(f))
		return x.get(f)
	})
	b.y = computed(func(f *frame) Value {
		f.t.top--
		return f.t.stack[f.t.top]
	})
}

// genLogical makes "and" or "or": the result is x if its truth is decisive, else y.
//
//go:noinline
func genLogical(b *binary, decisive bool) eval {
	return func(f *frame) Value {
		if v := b.x.get(f); v.Truth() == decisive {
			return v
		}
		return b.y.get(f)
	}
}

//go:noinline
func genConcat(parts *list, sites []*site) eval {
	return func(f *frame) Value {
		base, n := parts.push(f)
		f.site = sites[0]
		v := f.concat(n, sites)
		f.t.top = base
		return v
	}
}
