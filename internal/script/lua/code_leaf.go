package lua

// leaf is an operator between a register and a register or number, as in i + 1 or a < b. On
// numbers its closures call nothing, so Go keeps all their values in the registers of the
// machine. They leave anything else to the general closure of the operator.
type leaf struct {
	op       byte
	x, y     int // registers; y is -1 for a constant
	constant float64
}

// numbers returns the operands if both are numbers.
func (l *leaf) numbers(regs []Value) (x, y float64, ok bool) {
	a := &regs[l.x]
	if uint(l.y) >= uint(len(regs)) {
		return a.n, l.constant, a.o == &numberObject
	}
	b := &regs[l.y]
	return a.n, b.n, a.o == &numberObject && b.o == &numberObject
}

// The operators of compute and of compare.
const leafArith, leafOrder = "+-*/%", "<>lg"

func (l *leaf) compute(x, y float64) float64 {
	if l.op == '+' { // by far the commonest
		return x + y
	}
	switch l.op {
	case '-':
		return x - y
	case '*':
		return x * y
	case '/':
		return x / y
	}
	return modulo(x, y)
}

func (l *leaf) compare(x, y float64) bool {
	switch l.op {
	case '<':
		return x < y
	case '>':
		return x > y
	case 'l':
		return x <= y
	}
	return x >= y
}

//go:noinline
func genLeafArith(l *leaf, general eval) eval {
	return func(f *frame) Value {
		if x, y, ok := l.numbers(f.regs); ok {
			return Number(l.compute(x, y))
		}
		return general(f)
	}
}

// genLeafSet stores the result in a register that holds a number already, as in n = n + 1.
//
//go:noinline
func genLeafSet(l *leaf, slot int, general exec) exec {
	return func(f *frame) signal {
		to := &f.regs[slot]
		if x, y, ok := l.numbers(f.regs); ok && to.IsNumber() {
			to.n = l.compute(x, y)
			return next
		}
		return general(f)
	}
}

//go:noinline
func genLeafOrder(l *leaf, general test) test {
	return func(f *frame) bool {
		if x, y, ok := l.numbers(f.regs); ok {
			return l.compare(x, y)
		}
		return general(f)
	}
}
