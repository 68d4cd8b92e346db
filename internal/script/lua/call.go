package lua

import "fmt"

// Errorf raises a Lua error with a formatted message, prefixed by the position of the calling Lua code.
func (t *Thread) Errorf(format string, args ...any) {
	t.Raise(t.NewString(t.where() + fmt.Sprintf(format, args...)))
}

func (f *frame) fail(s *site, format string, args ...any) {
	f.site, f.t.fromNative = s, false
	f.t.Errorf(format, args...)
}

// typeFail raises the error for an operation on a value of the wrong type. It names the variable if s has one.
func (f *frame) typeFail(s *site, what string, v Value) {
	if s.kind != "" {
		f.fail(s, "attempt to %s %s '%s' (a %s value)", what, s.kind, s.name, v.TypeName())
	}
	f.fail(s, "attempt to %s a %s value", what, v.TypeName())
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
	if size <= cap(t.stack) {
		t.stack = t.stack[:size]
		return
	}
	t.State.Alloc((size - cap(t.stack)) * valueBytes)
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

// Keep pushes v onto the stack, so that it counts as reachable memory, and returns its index. v stays until Drop, or
// until an error ends the calling native function.
func (t *Thread) Keep(v Value) int {
	at := t.push(1)
	t.stack[at] = v
	return at
}

// Kept returns the values that were kept from at on. They are valid until the next Keep or call.
func (t *Thread) Kept(at int) []Value { return t.stack[at:t.top] }

// Drop pops the value that Keep stored at index at, and everything above it.
func (t *Thread) Drop(at int) { t.top = at }

// invoke calls fv, or its __call metamethod, with the n arguments on top of the stack, which start at base. It pops the
// arguments. The results are valid until the next call.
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
	return fn.native.call(t, base, n)
}

// call runs the native function with the n arguments at base, and pops them.
func (fn Native) call(t *Thread, base, n int) []Value {
	t.fromNative = false
	t.State.budget--
	ret := fn(t, t.stack[base:base+n:base+n])
	t.top = base
	return ret
}

func (t *Thread) notCallable(v Value) {
	if f := t.caller(); f != nil && f.site != nil && f.site.call && !t.fromNative {
		f.typeFail(f.site, "call", v)
	}
	t.Errorf("attempt to call a %s value", v.TypeName())
}

// callLua runs a Lua function whose n arguments lie at base, followed by any tail calls.
func (t *Thread) callLua(fn *Function, base, n int) []Value {
	if t.depth >= maxDepth {
		t.Errorf("stack overflow")
	}
	f := t.frameAt(t.depth + 1)
	f.tails, f.outer, t.fromNative = 0, t.fromNative, false
	t.State.budget -= fn.proto.cost
	if t.State.budget < 0 {
		t.State.check()
	}
	for start := base; ; f.tails++ {
		f.prepare(fn, base, n)
		t.depth++
		sig := fn.proto.body.run(f)
		t.depth--
		if sig != tailCall {
			if sig == next {
				f.ret = nil
			}
			t.top = start
			// Clear the registers, so that they keep no garbage alive. For a few registers a loop is faster than clear.
			for i, regs := 0, f.regs; i < len(regs); i++ {
				regs[i] = Nil
			}
			ret := f.ret
			f.fn, f.cells, f.varargs, f.ret = nil, nil, nil, nil
			return ret
		}
		// A tail call: its arguments take the place of this activation.
		fv, args := f.tail, f.ret
		t.State.budget -= fv.o.fn.proto.cost
		if t.State.budget < 0 {
			t.State.check()
		}
		f.tail = Nil
		t.top = start
		base, n = t.push(len(args)), len(args)
		copy(t.stack[base:], args)
		fn = fv.o.fn
	}
}

// prepare lays out the registers of an activation whose n arguments lie at base.
func (f *frame) prepare(fn *Function, base, n int) {
	t, p := f.t, fn.proto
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
	if top > len(t.stack) { // grow before changing t.top, so that the arguments are copied
		t.grow(top - t.top)
	}
	t.top = top
	f.fn, f.base, f.regs, f.site = fn, base, t.stack[base:t.top], nil
	if p.cells > 0 {
		r := &t.State.recycler
		f.cells = r.captures.get(r, p.cells, pointerBytes)
		for i, c := range p.argCell {
			if c >= 0 {
				f.cells[c] = r.cell(f.regs[i])
			}
		}
		t.State.Alloc(p.cells * cellBytes)
	}
}

// Call calls a function from native code. The results are valid until the next call.
func (t *Thread) Call(fn Value, args ...Value) []Value {
	t.State.native++
	if t.State.native >= maxNative {
		t.State.native--
		t.Errorf("C stack overflow")
	}
	base := t.push(len(args))
	copy(t.stack[base:], args)
	if fn.IsFunction() && fn.o.fn.native != nil {
		t.fromNative = true
		ret := fn.o.fn.native(t, t.stack[base:base+len(args):base+len(args)])
		t.top, t.fromNative = base, false
		t.State.native--
		return ret
	}
	t.fromNative = true
	ret := t.invoke(fn, base, len(args))
	t.fromNative = false
	t.State.native--
	return ret
}

// callMeta calls a metamethod. Unlike with Call, error messages treat the running Lua function as the caller.
func (t *Thread) callMeta(fn Value, args ...Value) []Value {
	t.State.native++
	if t.State.native >= maxNative {
		t.State.native--
		t.Errorf("C stack overflow")
	}
	base := t.push(len(args))
	copy(t.stack[base:], args)
	ret := t.invoke(fn, base, len(args))
	t.State.native--
	return ret
}

// PCall calls a function and catches what it raises. The results are valid until the next call.
func (t *Thread) PCall(fn Value, args ...Value) ([]Value, *Error) {
	before := checkpoint{t: t, depth: t.depth, top: t.top, native: t.State.native, held: t.held}
	ret, err := before.try(fn, args)
	calledByScript := before.native > 0 || before.depth > 0
	if err != nil && err.fatal && calledByScript {
		// A panic in try's deferred function would start at the top of the old stack, once for each nested pcall.
		panic(err)
	}
	return ret, err
}

// checkpoint is the state of a thread to which an error returns.
type checkpoint struct {
	t                        *Thread
	depth, top, native, held int
}

// try calls a function, and catches all its errors, even the fatal ones.
func (c *checkpoint) try(fn Value, args []Value) (ret []Value, err *Error) {
	t := c.t
	defer func() {
		if r := recover(); r != nil {
			t.depth, t.top, t.State.native, t.held, t.fromNative = c.depth, c.top, c.native, c.held, false
			e, ok := r.(*Error)
			if !ok {
				panic(r)
			}
			ret, err = nil, e
		}
	}()
	return t.Call(fn, args...), nil
}
