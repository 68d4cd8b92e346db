package decode

import (
	"math/big"
	"slices"
)

// pickle reads the protocols 2 to 5 of Python's pickle, as the module pickletools describes them. A pickle is a program
// for a stack machine. Where Python would import a name or call it, this machine only writes the name down.
type pickle struct {
	*reader
	stack []*node
	marks []int // stack length at each open MARK
	memo  map[uint64]*node
}

func readPickle(r *reader) *node {
	r.expect("\x80")
	r.byte() // the protocol
	p := &pickle{reader: r, memo: map[uint64]*node{}}
	for r.err == nil && !r.skip(".") {
		op := r.byte()
		value := p.literal(op)
		if value == nil {
			value = p.construct(op)
		}
		if value == nil {
			p.modify(op)
		} else {
			p.stack = append(p.stack, value)
		}
	}
	return p.top()
}

// pickleStrings gives the size of the length for each opcode of a string or of bytes.
var pickleStrings = map[byte]int{'U': 1, 'C': 1, 0x8c: 1, 'T': 4, 'B': 4, 'X': 4, 0x8d: 8, 0x8e: 8, 0x96: 8}

// literal returns the value of an opcode that takes nothing from the stack, or nil for another.
func (p *pickle) literal(op byte) *node {
	if size, isString := pickleStrings[op]; isString {
		return quoted(p.take(int(p.littleEndian(size))))
	}
	switch op {
	case 'N': // NONE
		return scalar("None")
	case 0x88: // NEWTRUE
		return scalar("True")
	case 0x89: // NEWFALSE
		return scalar("False")
	case 'K': // BININT1
		return scalar(p.littleEndian(1))
	case 'M': // BININT2
		return scalar(p.littleEndian(2))
	case 'J': // BININT
		return scalar(int32(p.littleEndian(4)))
	case 0x8a: // LONG1
		return p.long(int(p.littleEndian(1)))
	case 0x8b: // LONG4
		return p.long(int(p.littleEndian(4)))
	case 'G': // BINFLOAT
		return p.float64()
	case ']', ')': // EMPTY_LIST, EMPTY_TUPLE
		return list("")
	case 0x8f: // EMPTY_SET
		return list("set")
	case '}': // EMPTY_DICT
		return object("")
	case 'c': // GLOBAL
		return scalar(name(p.until('\n')) + "." + name(p.until('\n')))
	case 'h': // BINGET
		return p.recall(p.littleEndian(1))
	case 'j': // LONG_BINGET
		return p.recall(p.littleEndian(4))
	}
	return nil
}

// construct runs an opcode that builds a value from values on the stack, and returns it. It returns nil for any other
// opcode.
func (p *pickle) construct(op byte) *node {
	switch op {
	case 0x85, 0x86, 0x87: // TUPLE1, TUPLE2, TUPLE3
		return addAll(list(""), p.pop(int(op-0x84)))
	case 't': // TUPLE
		return addAll(list(""), p.popToMark())
	case 0x91: // FROZENSET
		return addAll(list("frozenset"), p.popToMark())
	case 0x93: // STACK_GLOBAL
		parts := p.pop(2)
		return scalar(parts[0].unquoted() + "." + parts[1].unquoted())
	case 'R', 0x81: // REDUCE, NEWOBJ
		return call(p.pop(2))
	case 0x92: // NEWOBJ_EX
		return call(p.pop(3))
	}
	return nil
}

// modify runs an opcode that pushes nothing.
func (p *pickle) modify(op byte) {
	var values, pairs []*node
	switch op {
	case 0x95: // FRAME
		p.take(8)
	case '(': // MARK
		p.marks = append(p.marks, len(p.stack))
	case '0': // POP
		p.pop(1)
	case '1': // POP_MARK
		p.popToMark()
	case 0x94: // MEMOIZE
		p.memo[uint64(len(p.memo))] = p.top()
	case 'q': // BINPUT
		p.memo[p.littleEndian(1)] = p.top()
	case 'r': // LONG_BINPUT
		p.memo[p.littleEndian(4)] = p.top()
	case 'a': // APPEND
		values = p.pop(1)
	case 'e', 0x90: // APPENDS, ADDITEMS
		values = p.popToMark()
	case 's': // SETITEM
		pairs = p.pop(2)
	case 'u': // SETITEMS
		pairs = p.popToMark()
	case 'b': // BUILD
		pairs = []*node{scalar("state"), p.pop(1)[0]}
	default:
		p.fail("an unknown opcode")
	}
	for _, value := range values {
		p.top().add(value)
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		p.top().set(pairs[i], pairs[i+1])
	}
}

// call describes the call of parts[0] with the arguments in the other parts.
func call(parts []*node) *node {
	result := object(parts[0].text)
	result.items = parts[1].items
	return addAll(result, parts[2:])
}

func addAll(to *node, values []*node) *node {
	for _, value := range values {
		to.add(value)
	}
	return to
}

// long reads an integer in two's complement.
func (p *pickle) long(size int) *node {
	n := p.integer(size)
	if size > 0 && n.BitLen() == 8*size {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*size)))
	}
	return scalar(n)
}

// recall returns the memoized value with this id if it is a scalar, and otherwise a placeholder, so that the result has
// no cycles.
func (p *pickle) recall(id uint64) *node {
	switch value := p.memo[id]; {
	case value == nil:
		return p.fail("a reference to nothing")
	case value.brackets == "":
		return &node{text: value.text}
	}
	return reference(id)
}

func (p *pickle) top() *node {
	if len(p.stack) == 0 {
		return p.fail("an empty stack")
	}
	return p.stack[len(p.stack)-1]
}

// pop returns n values, the topmost last. They are valid until the next push.
func (p *pickle) pop(n int) []*node {
	rest := len(p.stack) - n
	if rest < 0 {
		return slices.Repeat([]*node{p.fail("an empty stack")}, n)
	}
	values := p.stack[rest:]
	p.stack = p.stack[:rest]
	return values
}

func (p *pickle) popToMark() []*node {
	last := len(p.marks) - 1
	if last < 0 || p.marks[last] > len(p.stack) {
		p.fail("a missing mark")
		return nil
	}
	mark := p.marks[last]
	p.marks = p.marks[:last]
	return p.pop(len(p.stack) - mark)
}
