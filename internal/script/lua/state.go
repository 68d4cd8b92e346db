package lua

import (
	"cmp"

	"sigrun/internal/base/num"
	"sigrun/internal/script/lua/syntax"
)

const (
	maxDepth      = 20000 // nested Lua calls
	maxNative     = 200   // calls from native functions and metamethods, nested
	maxStack      = 1 << 20
	ticksPerCheck = 1000
	mainStack     = 256 // initial capacity of the main thread's stack, in values
	firstStack    = 32  // stack length at the start of a run; short, because each run clears it
)

// State is a Lua interpreter: the globals in which chunks run, and their limits. It belongs to one goroutine at a time.
type State struct {
	// Interrupt is asked every so often during a run; its error ends the script. It may be nil.
	Interrupt func() error
	// MemoryLimit is the number of bytes that the script's values may take, or 0 for no limit.
	MemoryLimit int
	// SharedLimit, unless nil, makes MemoryLimit apply to the runs of several States together. Neither field may change
	// during a run.
	SharedLimit *SharedLimit
	// Available, unless nil, returns how many more bytes the process can have, after trying to free wanted bytes. A run
	// asks whenever it has outgrown its reservation.
	Available func(wanted int) int
	// Refusal is why a run was last refused memory, or nil. The run got its text as an error, and may have caught that.
	// The host clears it, and sets it for refusals of its own.
	Refusal error
	// LimitName is what users call MemoryLimit. The error about memory mentions it.
	LimitName string
	// Random is the generator behind math.random. States may share one while only one of them runs.
	Random *num.Random
	// StringMeta is the metatable of strings, or nil.
	StringMeta *Table
	// Pairs and Ipairs are the iterators that pairs and ipairs return. Loops recognize them, and
	// step through the table without a call.
	Pairs, Ipairs Value
	// Reconfigured is set once a script has changed a setting of cjson. Later scripts may then give other results in
	// this State than in a new one.
	Reconfigured bool

	recycler   recycler
	quota      quota
	scratch    []byte // see Scratch
	globals    *Table
	env        *Table // the default environment if a script has set one
	main       *Thread
	running    *Coroutine
	budget     int // ticks until Interrupt is asked
	used       int // bytes, as of the last measuring plus what was allocated since
	dropped    int // bytes of garbage since sweep last checked Go's heap
	settled    int // reachable bytes at the last Settle; -1 forces another Settle
	round      uint32
	native     int          // nesting of calls from native functions
	coroutines []*Coroutine // unfinished coroutines that the current run has started
	lasting    lasting
	rets       []Value
	watch      stackWatch
	heap       int // bytes in Go's heap at this run's first sweep; -1 until then
}

// Thread is a stack: that of a State's main program or of a coroutine.
type Thread struct {
	// State is what all threads of a script share: its globals and its limits.
	State *State

	stack      []Value
	top        int
	frames     []*frame
	depth      int
	one        [1]Value
	pair       [2]Value
	fromNative bool // the current call came from Go code, not from Lua
	co         *Coroutine
	yield      func(yielded) bool
	held       int // bytes in native functions' Go buffers; see Hold
}

// frame is one activation of a Lua function.
type frame struct {
	t       *Thread
	regs    []Value
	base    int
	fn      *Function
	varargs []Value
	ret     []Value // the return values; valid until the next call
	one     [1]Value
	cells   []*cell
	site    *site // position of the current call or error
	tail    Value // target of a pending tail call; ret has the arguments
	tails   int   // number of tail calls that have reused this frame
	outer   bool  // called by a native function

	mark *syntax.Mark // the last debugger mark passed, if the source has a hook
}

// New makes a state without any globals.
func New() *State {
	st := &State{globals: NewTable(0, 0), budget: ticksPerCheck, quota: unlimited, Random: num.NewRandom()}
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

// Run calls a function from the host, and cleans up the state afterwards. Nothing else may be running in st. The
// results are valid until the next call. The State keeps them alive until then, unless the caller clears the slice.
func (st *State) Run(fn Value, args ...Value) (ret []Value, err *Error) {
	st.budget, st.watch.others, st.heap = ticksPerCheck, -1, -1
	st.native = 0 // stopping a coroutine can leave the count wrong
	st.quota = st.firstQuota()
	defer st.endRun()
	ret, err = st.main.PCall(fn, args...)
	st.rets = append(st.rets[:0], ret...)
	return st.rets, err
}

// endRun makes the state ready for the next Run, also after a panic.
func (st *State) endRun() {
	st.running, st.watch.resumed = nil, false
	if st.lasting.running {
		st.keepCoroutines()
	} else {
		st.endCoroutines()
		st.shrinkStacks()
	}
	st.releaseQuota()
	st.env = nil
	m := st.main
	m.one, m.pair = [1]Value{}, [2]Value{}
	clear(m.stack)
	for _, f := range m.frames {
		f.ret, f.varargs, f.cells, f.fn, f.one[0], f.tail = nil, nil, nil, nil, Nil, Nil
		f.regs, f.site, f.mark = nil, nil, nil
	}
	if len(m.stack) > 1<<14 {
		m.stack = make([]Value, mainStack)
	}
	m.stack = m.stack[:firstStack]
	if len(m.frames) > 256 {
		m.frames = m.frames[:256:256]
	}
}

// envOf returns the table in which fn looks up global names.
func (st *State) envOf(fn *Function) *Table {
	if fn.env != nil {
		return fn.env
	}
	return st.globals
}

// Env returns the environment of a Lua function: the table of its global names. For any other
// value it returns the default environment, which the chunks that a script loads get.
func (st *State) Env(fn Value) *Table {
	if fn.IsFunction() && !fn.IsNative() {
		return st.envOf(fn.o.fn)
	}
	return cmp.Or(st.env, st.globals)
}

// SetEnv sets the environment of v, which must be a Lua function. nil means the globals.
func (v Value) SetEnv(env *Table) { v.o.fn.env = env }

// SetDefaultEnv sets the default environment until the script ends.
func (st *State) SetDefaultEnv(env *Table) { st.env = env }

// Tick counts a step of the script, and asks Interrupt after every so many.
func (st *State) Tick() {
	st.budget--
	if st.budget < 0 {
		st.check()
	}
}

// Charge counts work that took as long as n steps. The next Tick acts on it.
func (st *State) Charge(n int) { st.budget -= n }

func (st *State) check() {
	st.budget = ticksPerCheck
	st.checkStacks()
	if st.used-st.recycler.usedBefore > maxRecycled {
		st.recycler.abandon()
	}
	st.Poll()
}

// Poll asks Interrupt at once, and ends the script if that returns an error. It is for native functions whose work
// cannot be counted in steps.
func (st *State) Poll() {
	if st.Interrupt == nil {
		return
	}
	if err := st.Interrupt(); err != nil {
		panic(st.current().newError(String(err.Error()), true))
	}
}

// checkAt runs the periodic stack and interrupt checks, and reports any error at position s.
func (st *State) checkAt(s *site) {
	st.current().caller().site = s
	st.check()
}
