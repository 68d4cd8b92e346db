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
	slots    int       // number of registers
	cells    int       // number of locals that closures capture
	captures []capture // compact form of ups, for creating closures
	ups      []syntax.Upvalue
	body     exec
	argCell  []int // the cell of each parameter, or -1
	cost     int   // ticks charged per call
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
	bytes  int    // code size, if a script loaded the chunk; the host accounts for its own
	hook   Hook   // nil unless the chunk is being debugged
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

// read returns the operand's value. e must be o.eval: Go inlines a function that calls a parameter, but not one of this
// size that calls a field.
func (o *operand) read(f *frame, e eval) Value {
	if e != nil {
		return e(f)
	}
	if uint(o.slot) < uint(len(f.regs)) {
		return f.regs[o.slot]
	}
	return o.constant
}

// site is a source position at which an operation may fail, with the variable name to show in the error.
type site struct {
	line int32
	call bool   // the name is that of a function that is called here
	kind string // "local", "global", "field", "upvalue", "method" or ""
	name string
}

// unnamed returns a site on the same line without a variable name.
func (s *site) unnamed() *site { return &site{line: s.line} }
