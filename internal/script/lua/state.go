package lua

import (
	"sigrun/internal/base/num"
	"sigrun/internal/script/lua/syntax"
)

const (
	maxDepth      = 20000 // nested Lua calls
	maxNative     = 200   // calls from native functions and metamethods, nested
	maxStack      = 1 << 20
	ticksPerCheck = 1000
	mainStack     = 256 // values that the main thread has room for
	firstStack    = 32  // how many of them a run starts with; it has to clear all that it may have used
)

// State is a world of globals in which chunks run. It belongs to one goroutine at a time.
type State struct {
	// Interrupt is asked every so often during a run; its error ends the script. It may be nil.
	Interrupt func() error
	// MemoryLimit is the number of bytes that the script's values may take, or 0 for no limit.
	MemoryLimit int
	// LimitName is what users call MemoryLimit. The error about memory mentions it.
	LimitName string
	// Random is where math.random continues. States may share one while only one of them runs.
	Random *num.Random
	// StringMeta is the metatable of strings, or nil.
	StringMeta *Table
	// Pairs and Ipairs are the iterators that pairs and ipairs return. Loops recognize them, and
	// step through the table without a call.
	Pairs, Ipairs Value

	recycler   recycler
	scratch    []byte // see Scratch
	globals    *Table
	env        *Table // the default environment if a script has set one
	main       *Thread
	running    *Coroutine
	budget     int // ticks until Interrupt is asked
	used       int // bytes, as of the last measuring plus what was allocated since
	dropped    int // bytes since a collection was thought of
	settled    int // bytes that Settle found; -1 if they were measured since
	round      uint32
	native     int          // nesting of calls from native functions
	coroutines []*Coroutine // those that the present run has begun
	lasting    lasting
	rets       []Value
	watch      stackWatch
	heap       int // bytes of Go's heap when a collection was first thought of in this run; -1 before
}

// Thread is a stack: that of a State's main program or of a coroutine.
type Thread struct {
	// State is what all threads of a script share: its globals and its limits.
	State *State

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

	mark *syntax.Mark // the last one that it passed, if its source has a hook
}

// New makes a state without any globals.
func New() *State {
	st := &State{globals: NewTable(0, 0), budget: ticksPerCheck, Random: num.NewRandom()}
	st.main = newThread(st, mainStack)
	return st
}

// Globals returns the table of globals.
func (st *State) Globals() *Table { return st.globals }

func newThread(st *State, size int) *Thread {
	t := &Thread{State: st, stack: make([]Value, size)}
	t.frames = []*frame{{t: t}} // depth 0 is native code
	return t
}

// caller returns the innermost Lua activation, or nil.
func (t *Thread) caller() *frame {
	if t.depth == 0 {
		return nil
	}
	return t.frames[t.depth]
}

func (st *State) current() *Thread {
	if st.running != nil {
		return st.running.t
	}
	return st.main
}

// Metamethod returns the handler of an event, or nil.
func (t *Thread) Metamethod(v Value, event string) Value {
	m := t.State.Metatable(v)
	if m == nil {
		return Nil
	}
	return m.GetString(event)
}

// Metatable returns the metatable of v, or nil.
func (st *State) Metatable(v Value) *Table {
	switch v.Kind() {
	case KindUserdata:
		return v.o.table
	case KindTable:
		return v.o.table.meta
	case KindString:
		return st.StringMeta
	}
	return nil
}
