package lua

import "iter"

// Coroutine is a Lua coroutine. Its body runs under iter.Pull, so that a switch bypasses the Go scheduler.
type Coroutine struct {
	self   object
	t      *Thread
	fn     Value                  // the function that the coroutine runs
	resume func() (yielded, bool) // nil until the first Resume
	stop   func()
	lasts  bool    // the coroutine has outlived the run that started it
	mark   uint32  // State.round of the last memory measurement that reached co
	in     []Value // arguments of the pending Resume
	status string
	parent *Coroutine
}

// yielded is what a coroutine passes to its resumer.
type yielded struct {
	vals []Value
	err  *Error
	bug  any // a panic other than a Lua error
	done bool
}

const maxCoroutines = 10000

// Coroutine returns the coroutine in v, or nil.
func (v Value) Coroutine() *Coroutine {
	if v.o == nil {
		return nil
	}
	return v.o.co
}

// Coroutine returns the coroutine that t belongs to, or nil for the main thread.
func (t *Thread) Coroutine() *Coroutine { return t.co }

// Value returns the coroutine as a value.
func (co *Coroutine) Value() Value { return Value{o: &co.self} }

// Status is "suspended", "running", "normal" or "dead".
func (co *Coroutine) Status() string { return co.status }

// NewCoroutine makes a suspended coroutine that will run the Lua function fn.
func (t *Thread) NewCoroutine(fn Value) *Coroutine {
	t.State.Alloc(coroutineBytes)
	co := &Coroutine{status: "suspended", fn: fn}
	co.self = object{kind: KindThread, co: co}
	co.t = newThread(t.State, 32)
	co.t.co = co
	return co
}

// begin creates the goroutine of co, which starts with the next resume. From now on, co.stop must eventually be called.
func (co *Coroutine) begin(t *Thread) {
	if len(t.State.coroutines)+len(t.State.lasting.coroutines) >= maxCoroutines {
		t.State.refuse(errManyCoroutines)
	}
	t.State.coroutines = append(t.State.coroutines, co)
	co.resume, co.stop = iter.Pull(func(yield func(yielded) bool) {
		defer func() {
			if r := recover(); r != nil {
				yield(yielded{bug: r, done: true})
			}
		}()
		co.t.yield = yield
		ret, err := co.catch()
		yield(yielded{vals: append([]Value(nil), ret...), err: err, done: true})
	})
}

// errStopped unwinds a coroutine that is no longer needed.
var errStopped = &Error{fatal: true}

// catch runs the body of a coroutine; even errors that cannot be caught end here, to be raised again by the resumer.
func (co *Coroutine) catch() (ret []Value, err *Error) {
	t, fn, args := co.t, co.fn, co.take()
	defer func() {
		if r := recover(); r != nil {
			e, ok := r.(*Error)
			if !ok {
				panic(r)
			}
			ret, err = nil, e
		}
	}()
	base := t.push(len(args))
	copy(t.stack[base:], args)
	return t.invoke(fn, base, len(args)), nil
}

// endCoroutines stops what a script has left suspended.
func (st *State) endCoroutines() {
	for _, co := range st.coroutines {
		co.status = "dead"
		co.stop()
	}
	st.coroutines = nil
}

// Resume runs a coroutine until it yields or ends, and returns what it passed or its error.
func (t *Thread) Resume(co *Coroutine, args []Value) ([]Value, *Error) {
	if co.status != "suspended" {
		return nil, &Error{Value: String("cannot resume " + co.status + " coroutine")}
	}
	if co.lasts && !t.State.lasting.running {
		panic("BUG: only RunLasting may resume a lasting coroutine")
	}
	if !t.State.watch.resumed { // lasting coroutines can grow in many runs that are each too short for a check
		t.State.watch.resumed = true
		t.State.checkStacks()
	}
	if co.resume == nil {
		co.begin(t)
	}
	t.State.native++
	if t.State.native >= maxNative {
		t.State.native--
		return nil, &Error{Value: String("C stack overflow")}
	}
	native := t.State.native
	co.in = append([]Value(nil), args...)
	co.status, co.parent = "running", t.State.running
	if co.parent != nil {
		co.parent.status = "normal"
	}
	t.State.running = co
	y, ok := co.resume()
	t.State.running, t.State.native = co.parent, native-1
	if co.parent != nil {
		co.parent.status = "running"
	}
	co.status = "suspended"
	if !ok || y.done {
		co.end()
	}
	if y.bug != nil {
		panic(y.bug)
	}
	if y.err != nil && y.err.fatal {
		panic(y.err)
	}
	return y.vals, y.err
}

func (co *Coroutine) end() {
	t := co.t
	co.status = "dead"
	delete(t.State.lasting.coroutines, co)
	for i, c := range t.State.coroutines {
		if c == co {
			last := len(t.State.coroutines) - 1
			t.State.coroutines[i] = t.State.coroutines[last]
			t.State.coroutines = t.State.coroutines[:last]
			break
		}
	}
	co.stop()
	co.in, co.t.stack, co.t.frames = nil, nil, nil // a reference to a dead coroutine must keep nothing else alive
	co.t.top, co.t.depth, co.t.held = 0, 0, 0
	co.t.one, co.t.pair = [1]Value{}, [2]Value{}
	co.fn, co.resume, co.stop = Nil, nil, nil
}

// Yield suspends the coroutine of t and passes args to its resumer. It returns the arguments of the next Resume.
func (t *Thread) Yield(args []Value) []Value {
	if t.co == nil {
		t.Raise(String("attempt to yield across metamethod/C-call boundary"))
	}
	if !t.yield(yielded{vals: append([]Value(nil), args...)}) {
		panic(errStopped)
	}
	return t.co.take()
}

// take returns the arguments of the pending Resume, and clears them.
func (co *Coroutine) take() []Value {
	in := co.in
	co.in = nil
	return in
}
