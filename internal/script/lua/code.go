package lua

import "sigrun/internal/script/lua/syntax"

// signal says how a statement ended.
type signal int

const (
	next signal = iota
	broke
	returned // f.ret has the results
	tailCall // f.tail is to be called with f.ret
)

// The forms of compiled code. The small gen functions that make them are marked go:noinline:
// when Go inlines such a function it copies the closure, and inlines nothing into the copy.
type (
	exec   func(f *frame) signal   // a statement
	eval   func(f *frame) Value    // an expression
	multi  func(f *frame) []Value  // any number of values, valid until the next call
	test   func(f *frame) bool     // a condition
	setter func(f *frame, v Value) // stores into a variable
)

// run runs a block. One without statements, such as a missing "else", is nil.
func (block exec) run(f *frame) signal {
	if block == nil {
		return next
	}
	return block(f)
}

// proto is the compiled code of a function, which all its closures share.
type proto struct {
	source   *source
	params   int
	vararg   bool
	slots    int       // registers that it needs
	cells    int       // captured locals that it declares
	captures []capture // ups, in the few bytes that making a closure needs
	ups      []syntax.Upvalue
	body     exec
	argCell  []int // the cell of each parameter, or -1
	cost     int   // ticks of a call
}

// capture is a variable that a new closure takes from the running function: one of its cells, or of its upvalues.
type capture struct {
	local bool
	index int32
}

// source is the chunk that a function comes from.
type source struct {
	name   string // "@user_script"
	short  string // as error messages show it: "user_script"
	bytes  int    // of its code if a script loaded it; the host accounts for its own chunks
	hook   Hook   // nil unless it is being debugged
	fields int    // how many inline caches its code needs
}

// operand is an expression as the input of an operation. Most operands are registers or
// constants, and reading those in place saves the call of a closure.
type operand struct {
	slot     int  // a register, or -1
	eval     eval // nil for a register or a constant
	constant Value
}

func computed(e eval) operand { return operand{slot: -1, eval: e} }

func (o *operand) get(f *frame) Value { return o.read(f, o.eval) }

// read takes e as a parameter because Go inlines a function that calls a parameter, but
// not one of this size that calls a field.
func (o *operand) read(f *frame, e eval) Value {
	if e != nil {
		return e(f)
	}
	if uint(o.slot) < uint(len(f.regs)) {
		return f.regs[o.slot]
	}
	return o.constant
}

// site is a place in the source where something may fail, with the name that it has there.
type site struct {
	line int32
	call bool   // the name is that of a function that is called here
	kind string // "local", "global", "field", "upvalue", "method" or ""
	name string
}

// unnamed is the same place for a value that has no name.
func (s *site) unnamed() *site { return &site{line: s.line} }
