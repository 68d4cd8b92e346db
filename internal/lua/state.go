package lua

import (
	"fmt"

	"sigrun/internal/num"
)

const (
	maxDepth      = 20000 // nested Lua calls
	maxNative     = 200   // calls from native functions and metamethods, nested
	maxStack      = 1 << 20
	ticksPerCheck = 1000
)

// State is a world of globals in which chunks run. It belongs to one goroutine at a time.
type State struct {
	// Interrupt is asked every so often during a run; its error ends the script. It may be nil.
	Interrupt func() error
	// MemoryLimit is the number of bytes that the script's values may take, or 0 for no limit.
	MemoryLimit int
	// Random is where math.random continues. States may share one while only one of them runs.
	Random *num.Random
	// StringMeta is the metatable of strings, or nil.
	StringMeta *Table
	// Next is the iterator that pairs returns. Loops step through a table without calling it.
	Next Value

	globals    *Table
	main       *Thread
	running    *Coroutine
	budget     int // ticks until Interrupt is asked
	used       int // bytes, as of the last measuring plus what was allocated since
	dropped    int // bytes since a collection was thought of
	round      uint32
	native     int // nesting of calls from native functions
	coroutines []*Coroutine
	rets       []Value
	deep       bool // the script took much room on stacks
	heap       int  // bytes of Go's heap when a collection was first thought of in this run; -1 before
	others     int  // bytes of stacks that were there when it was first looked after; -1 before
}

// Thread is a stack: that of a State's main program or of a coroutine.
type Thread struct {
	*State
	stack  []Value
	top    int
	frames []*frame
	depth  int
	one    [1]Value
	pair   [2]Value
	bare   bool // the running native function was called by another
	co     *Coroutine
	yield  func(yielded) bool
	held   int // bytes that native functions are putting together
}

// frame is one activation of a Lua function.
type frame struct {
	t       *Thread
	regs    []Value
	base    int
	fn      *Function
	varargs []Value
	ret     []Value // what return gave; valid until the next call
	one     [1]Value
	cells   []*cell
	site    *site // what is being called or has failed
	tail    Value // the function to go on with, its arguments in ret
	tails   int   // how many functions ended by calling the next one, the last of which is this
	outer   bool  // called by a native function
}

// site is a place in the source where something may fail, with the name that it has there.
type site struct {
	line   int
	kind   string // "local", "global", "field", "upvalue", "method" or ""
	name   string
	method bool
}

// Error is a Lua error on its way up: any value, and where it was raised.
type Error struct {
	Value  Value
	Source string // of the innermost Lua function, such as "@user_script"; "" if there was none
	Line   int
	fatal  bool // cannot be caught by the script
}

// Error is the error's value as text.
func (e *Error) Error() string {
	if s, ok := e.Value.ToText(); ok {
		return s
	}
	return "(" + e.Value.TypeName() + ")"
}

// New makes a state without any globals.
func New() *State {
	st := &State{globals: NewTable(0, 0), budget: ticksPerCheck, Random: num.NewRandom()}
	st.main = newThread(st, 256)
	return st
}

// Globals returns the table of globals.
func (st *State) Globals() *Table { return st.globals }

func newThread(st *State, size int) *Thread {
	t := &Thread{State: st, stack: make([]Value, size)}
	t.frames = []*frame{{t: t}} // depth 0 is native code
	return t
}

// frameAt returns the frame for calls of that depth.
func (t *Thread) frameAt(depth int) *frame {
	if depth < len(t.frames) {
		return t.frames[depth]
	}
	f := &frame{t: t}
	t.frames = append(t.frames, f)
	return f
}

// grow makes room for at least n more values above top.
func (t *Thread) grow(n int) {
	need := t.top + n
	if need > maxStack {
		t.Errorf("stack overflow")
	}
	size := len(t.stack) * 2
	for size < need {
		size *= 2
	}
	t.Alloc((size - len(t.stack)) * valueBytes)
	grown := make([]Value, size)
	copy(grown, t.stack[:t.top])
	t.stack = grown
	for i := 1; i <= t.depth; i++ {
		f := t.frames[i]
		f.regs = grown[f.base : f.base+len(f.regs)]
	}
}

// push reserves n values above top and returns where they start.
func (t *Thread) push(n int) int {
	if t.top+n > len(t.stack) {
		t.grow(n)
	}
	base := t.top
	t.top += n
	return base
}

// caller returns the innermost Lua activation, or nil.
func (t *Thread) caller() *frame {
	if t.depth == 0 {
		return nil
	}
	return t.frames[t.depth]
}

// where returns "script:line: " of the innermost Lua function.
func (t *Thread) where() string {
	if f := t.caller(); f != nil && !t.bare {
		return f.where()
	}
	return ""
}

func (f *frame) where() string {
	if f.site == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", chunkName(f.fn.proto.source), f.site.line)
}

func chunkName(source string) string {
	if source != "" && (source[0] == '@' || source[0] == '=') {
		return source[1:]
	}
	return `[string "` + source + `"]`
}

// Raise ends the current function with an error that pcall catches.
func (t *Thread) Raise(v Value) {
	e := &Error{Value: v}
	if f := t.caller(); f != nil && f.site != nil {
		e.Source, e.Line = f.fn.proto.source, f.site.line
	}
	panic(e)
}

// Errorf raises a text, with the position of the calling Lua code before it.
func (t *Thread) Errorf(format string, args ...any) {
	t.Raise(t.NewString(t.where() + fmt.Sprintf(format, args...)))
}

func (f *frame) fail(s *site, format string, args ...any) {
	f.site, f.t.bare = s, false
	f.t.Errorf(format, args...)
}

// typeFail is an operation on a value of the wrong type, with the name of it if it has one.
func (f *frame) typeFail(s *site, what string, v Value) {
	if s.kind != "" {
		f.fail(s, "attempt to %s %s '%s' (a %s value)", what, s.kind, s.name, v.TypeName())
	}
	f.fail(s, "attempt to %s a %s value", what, v.TypeName())
}

// Tick counts a step of the script, and asks Interrupt after every so many.
func (st *State) Tick() {
	if st.budget--; st.budget < 0 {
		st.check()
	}
}

// Charge counts work that took as long as n steps. The next Tick acts on it.
func (st *State) Charge(n int) { st.budget -= n }

func (st *State) check() {
	st.budget = ticksPerCheck
	st.checkStacks()
	if st.Interrupt == nil {
		return
	}
	if err := st.Interrupt(); err != nil {
		t := st.current()
		e := &Error{Value: String(err.Error()), fatal: true}
		if f := t.caller(); f != nil && f.site != nil {
			e.Source, e.Line = f.fn.proto.source, f.site.line
		}
		panic(e)
	}
}

func (st *State) current() *Thread {
	if st.running != nil {
		return st.running.t
	}
	return st.main
}

// invoke calls what lies in fv with the n arguments from base on, which are the topmost of the stack. They are gone when it
// returns; the results are valid until the next call.
func (t *Thread) invoke(fv Value, base, n int) []Value {
	if fv.o == nil || fv.o.kind != KindFunction {
		h := t.Metamethod(fv, "__call")
		if !h.IsFunction() {
			t.notCallable(fv)
		}
		t.push(1)
		copy(t.stack[base+1:base+1+n], t.stack[base:base+n])
		t.stack[base] = fv
		fv, n = h, n+1
	}
	fn := fv.o.fn
	if fn.native == nil {
		return t.callLua(fn, base, n)
	}
	t.bare = false
	t.budget--
	ret := fn.native(t, t.stack[base:base+n:base+n])
	t.top = base
	return ret
}

func (t *Thread) notCallable(v Value) {
	if f := t.caller(); f != nil && f.site != nil && !t.bare {
		f.typeFail(f.site, "call", v)
	}
	t.Errorf("attempt to call a %s value", v.TypeName())
}

// callLua runs a Lua function whose n arguments lie at base, and what it calls at its very end.
func (t *Thread) callLua(fn *Function, base, n int) []Value {
	if t.depth >= maxDepth {
		t.Errorf("stack overflow")
	}
	f := t.frameAt(t.depth + 1)
	f.tails, f.outer, t.bare = 0, t.bare, false
	if t.budget -= fn.proto.cost; t.budget < 0 {
		t.check()
	}
	for start := base; ; f.tails++ {
		t.prepare(f, fn, base, n)
		t.depth++
		p := fn.proto
		var sig signal
		for _, s := range p.body {
			if sig = s(f); sig != next {
				break
			}
		}
		t.depth--
		if sig != tailCall {
			if sig == next {
				f.ret = nil
			}
			t.top = start
			clear(f.regs) // what nobody can reach any more must not stay
			ret := f.ret
			f.fn, f.cells, f.varargs, f.ret = nil, nil, nil, nil
			return ret
		}
		// A tail call: its arguments take the place of this activation.
		fv, args := f.tail, f.ret
		if t.budget -= fv.o.fn.proto.cost; t.budget < 0 {
			t.check()
		}
		f.tail = Nil
		t.top = start
		base, n = t.push(len(args)), len(args)
		copy(t.stack[base:], args)
		fn = fv.o.fn
	}
}

// prepare lays out the registers of an activation whose n arguments lie at base.
func (t *Thread) prepare(f *frame, fn *Function, base, n int) {
	p := fn.proto
	f.varargs = nil
	if p.vararg && n > p.params {
		from := base
		base = t.push(p.params)
		copy(t.stack[base:], t.stack[from:from+p.params])
		f.varargs = t.stack[from+p.params : from+n]
		n = p.params
	}
	for i := n; i < p.params; i++ {
		if base+i >= len(t.stack) {
			t.grow(p.params)
		}
		t.stack[base+i] = Nil
	}
	top := base + max(p.slots, p.params)
	if top > len(t.stack) { // top is still above the arguments, which have to come along
		t.grow(top - t.top)
	}
	t.top = top
	f.fn, f.base, f.regs, f.site = fn, base, t.stack[base:t.top], nil
	if p.cells > 0 {
		f.cells = make([]*cell, p.cells)
		for i, c := range p.argCell {
			if c >= 0 {
				f.cells[c] = &cell{f.regs[i]}
			}
		}
		t.Alloc(p.cells * 32)
	}
}

// Call calls a function from native code. The results are valid until the next call.
func (t *Thread) Call(fn Value, args ...Value) []Value {
	if t.native++; t.native >= maxNative {
		t.native--
		t.Errorf("C stack overflow")
	}
	base := t.push(len(args))
	copy(t.stack[base:], args)
	if fn.IsFunction() && fn.o.fn.native != nil {
		t.bare = true
		ret := fn.o.fn.native(t, t.stack[base:base+len(args):base+len(args)])
		t.top, t.bare = base, false
		t.native--
		return ret
	}
	t.bare = true
	ret := t.invoke(fn, base, len(args))
	t.bare = false
	t.native--
	return ret
}

// callMeta calls a metamethod: for errors it was called by Lua code.
func (t *Thread) callMeta(fn Value, args ...Value) []Value {
	if t.native++; t.native >= maxNative {
		t.native--
		t.Errorf("C stack overflow")
	}
	base := t.push(len(args))
	copy(t.stack[base:], args)
	ret := t.invoke(fn, base, len(args))
	t.native--
	return ret
}

// PCall calls a function and catches what it raises. The results are valid until the next call.
func (t *Thread) PCall(fn Value, args ...Value) (ret []Value, err *Error) {
	depth, top, native, held := t.depth, t.top, t.native, t.held
	defer func() {
		if r := recover(); r != nil {
			e, ok := r.(*Error)
			if !ok {
				panic(r)
			}
			t.depth, t.top, t.native, t.held, t.bare = depth, top, native, held, false
			if e.fatal && (native > 0 || depth > 0) {
				panic(e)
			}
			ret, err = nil, e
		}
	}()
	return t.Call(fn, args...), nil
}

// Run calls a function from outside with nothing else running, and puts the state in order afterwards. The results are
// valid until the next call.
func (st *State) Run(fn Value, args ...Value) (ret []Value, err *Error) {
	st.budget, st.others, st.heap = ticksPerCheck, -1, -1
	ret, err = st.main.PCall(fn, args...)
	st.endCoroutines()
	st.shrinkStacks()
	st.rets = append(st.rets[:0], ret...)
	m := st.main
	m.one, m.pair = [1]Value{}, [2]Value{}
	clear(m.stack)
	for _, f := range m.frames {
		f.ret, f.varargs, f.cells, f.fn, f.one[0], f.tail = nil, nil, nil, nil, Nil, Nil
	}
	if len(m.stack) > 1<<14 {
		m.stack = make([]Value, 256)
	}
	if len(m.frames) > 256 {
		m.frames = m.frames[:256:256]
	}
	return st.rets, err
}

func first(vs []Value) Value {
	if len(vs) == 0 {
		return Nil
	}
	return vs[0]
}
