package lua

import "slices"

// list is a list of expressions. The last one may give any number of values.
type list struct {
	fixed []operand
	rest  multi // a final call or "...", or nil
}

// push evaluates the list onto the stack, and returns where it starts and how long it is.
func (l *list) push(f *frame) (base, n int) {
	t := f.t
	base = t.push(len(l.fixed))
	for i := range l.fixed {
		v := l.fixed[i].get(f) // may move the stack
		t.stack[base+i] = v
	}
	if l.rest == nil {
		return base, len(l.fixed)
	}
	more := l.rest(f)
	at := t.push(len(more))
	copy(t.stack[at:], more)
	return base, len(l.fixed) + len(more)
}

// call is the call of a function or of a method.
type call struct {
	target operand // the function, or the object of a method
	method *field  // the method to look up; nil for a plain call
	args   list
	at     *site
}

// push evaluates the function and its n arguments, which it leaves on top of the stack.
func (c *call) push(f *frame) (fn Value, base, n int) {
	fn = c.target.get(f)
	base = f.t.top
	if c.method != nil {
		f.t.Keep(fn)
		fn = c.method.get(f, fn)
	}
	c.args.push(f)
	f.site = c.at
	return fn, base, f.t.top - base
}

func (c *call) results(f *frame) []Value {
	if c.method != nil {
		return f.t.invoke(c.push(f))
	}
	// Fast path for a plain function call, with c.push and invoke inlined.
	fn := c.target.get(f)
	base, n := c.args.push(f)
	f.site = c.at
	if fn.IsFunction() && fn.o.fn.native == nil {
		return f.t.callLua(fn.o.fn, base, n)
	}
	return f.t.invoke(fn, base, n)
}

//go:noinline
func genCallValue(c *call) eval {
	return func(f *frame) Value { return first(c.results(f)) }
}

//go:noinline
func genCallStatement(c *call) exec {
	return func(f *frame) signal {
		switch fn, base, n := c.push(f); {
		case !fn.IsFunction():
			f.t.invoke(fn, base, n)
		case fn.o.fn.native == nil:
			f.t.callLua(fn.o.fn, base, n)
		default:
			fn.o.fn.statement.call(f.t, base, n)
		}
		return next
	}
}

// tail hands the call of a Lua function to callLua, which reuses the activation.
func (c *call) tail(f *frame) signal {
	fn, base, n := c.push(f)
	if !fn.IsFunction() || fn.IsNative() {
		f.ret = f.t.invoke(fn, base, n)
		return returned
	}
	f.tail, f.ret = fn, f.t.stack[base:base+n]
	return tailCall
}

//go:noinline
func genReturn(l *list) exec {
	if len(l.fixed) == 1 && l.rest == nil {
		val := &l.fixed[0]
		return func(f *frame) signal {
			f.one[0] = val.get(f)
			f.ret = f.one[:]
			return returned
		}
	}
	return func(f *frame) signal {
		base, n := l.push(f)
		f.ret = f.t.stack[base : base+n]
		return returned
	}
}

// closure makes a function of p inside the running function f.
func (p *proto) closure(f *frame) Value {
	r := &f.t.State.recycler
	fn := r.functions.get(r, functionBytes)
	fn.init(p, f.fn.env)
	fn.caches = f.fn.caches
	if len(p.captures) > 0 {
		up := r.captures.get(r, len(p.captures), pointerBytes)
		for i, c := range p.captures {
			if c.local {
				up[i] = f.cells[c.index]
			} else {
				up[i] = f.fn.up[c.index]
			}
		}
		fn.up = up
	}
	f.t.State.Alloc(functionBytes + pointerBytes*len(p.captures))
	return Value{o: &fn.self}
}

// genLocalFunction declares a local function that lives in a cell. The function sees its own variable.
//
//go:noinline
func genLocalFunction(index int, p *proto) exec {
	return func(f *frame) signal {
		st := f.t.State
		st.Alloc(cellBytes)
		c := st.recycler.cell(Nil)
		f.cells[index] = c
		c.v = p.closure(f)
		return next
	}
}

// function makes a closure of a whole chunk, with new inline caches.
func (p *proto) function(env *Table) *Function {
	fn := &Function{caches: slices.Repeat([]fieldCache{emptyCache}, p.source.fields)}
	fn.init(p, env)
	return fn
}

func (fn *Function) init(p *proto, env *Table) {
	fn.self.kind, fn.self.fn = KindFunction, fn
	fn.proto, fn.env = p, env
}
