package lua

// leaf is a comparison between a register and a register or number, as in i < 10 or a < b. On
// numbers its closure calls nothing, so Go keeps all its values in the registers of the
// machine. It leaves anything else to the general closure of the operator.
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
func genLeafOrder(l *leaf, general test) test {
	return func(f *frame) bool {
		if x, y, ok := l.numbers(f.regs); ok {
			return l.compare(x, y)
		}
		return general(f)
	}
}
