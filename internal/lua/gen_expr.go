package lua

import "sigrun/internal/lua/syntax"

// nameOf says what an expression is called in errors.
func nameOf(e syntax.Expr, line int) *site {
	s := &site{line: line}
	switch e := e.(type) {
	case *syntax.LocalExpr:
		s.kind, s.name = "local", e.Local.Name
	case *syntax.UpvalueExpr:
		s.kind, s.name = "upvalue", e.Name
	case *syntax.GlobalExpr:
		s.kind, s.name = "global", e.Name
	case *syntax.IndexExpr:
		s.kind, s.name = "field", "?"
		if c, ok := e.Key.(syntax.ConstExpr); ok && constant(c).IsString() {
			s.name = constant(c).Str()
		}
	}
	return s
}

// calls reports whether evaluating e may run other code, so that what was evaluated before must lie on the stack, where
// the measuring of memory sees it.
func calls(e syntax.Expr) bool {
	switch e.(type) {
	case syntax.ConstExpr, *syntax.LocalExpr, *syntax.UpvalueExpr, *syntax.GlobalExpr, *syntax.VarargExpr, *syntax.FunctionExpr:
		return false
	}
	return true
}

func genExpr(e syntax.Expr) eval {
	switch e := e.(type) {
	case syntax.ConstExpr:
		v := constant(e)
		return func(*frame) Value { return v }
	case *syntax.LocalExpr:
		if e.Local.Captured {
			c := e.Local.Cell
			return func(f *frame) Value { return f.cells[c].v }
		}
		slot := e.Local.Slot
		return func(f *frame) Value { return f.regs[slot] }
	case *syntax.UpvalueExpr:
		i := e.Index
		return func(f *frame) Value { return f.fn.up[i].v }
	case *syntax.GlobalExpr:
		return genGlobal(e)
	case *syntax.IndexExpr:
		return genIndex(e)
	case *syntax.FunctionExpr:
		return genFunction(e.Func)
	case *syntax.VarargExpr:
		return func(f *frame) Value { return first(f.varargs) }
	case syntax.ArgExpr:
		return (*frame).argTable
	case *syntax.CallExpr, *syntax.MethodExpr:
		call := genMulti(e)
		return func(f *frame) Value { return first(call(f)) }
	case *syntax.ParenExpr:
		return genExpr(e.X)
	case *syntax.TableExpr:
		return genTable(e)
	}
	return genOperator(e)
}

func genOperator(e syntax.Expr) eval {
	switch e := e.(type) {
	case *syntax.ConcatExpr:
		return genConcat(e)
	case *syntax.AndExpr:
		a, b := genExpr(e.X), genExpr(e.Y)
		return func(f *frame) Value {
			if v := a(f); !v.Truth() {
				return v
			}
			return b(f)
		}
	case *syntax.OrExpr:
		a, b := genExpr(e.X), genExpr(e.Y)
		return func(f *frame) Value {
			if v := a(f); v.Truth() {
				return v
			}
			return b(f)
		}
	case *syntax.NegExpr:
		a, s := genExpr(e.X), nameOf(e.X, e.Line)
		return func(f *frame) Value { return f.negate(a(f), s) }
	case *syntax.LenExpr:
		a, s := genExpr(e.X), nameOf(e.X, e.Line)
		return func(f *frame) Value { return f.length(a(f), s) }
	case *syntax.BinaryExpr:
		if _, ok := arithEvents[e.Op]; ok {
			return genArith(e)
		}
	}
	cond := genTest(e)
	return func(f *frame) Value { return Bool(cond(f)) }
}

func genGlobal(e *syntax.GlobalExpr) eval {
	name, s := String(e.Name), nameOf(e, e.Line)
	return func(f *frame) Value {
		if v := f.t.globals.getStr(name.o); v.o != nil {
			return v
		}
		return f.index(f.t.globals.Value(), name, s)
	}
}

func genIndex(e *syntax.IndexExpr) eval {
	obj, s := genExpr(e.Object), nameOf(e.Object, e.Line)
	if c, ok := e.Key.(syntax.ConstExpr); ok && constant(c).IsString() {
		key := constant(c)
		return func(f *frame) Value {
			o := obj(f)
			if o.o != nil && o.o.kind == KindTable {
				if v := o.o.table.getStr(key.o); v.o != nil {
					return v
				}
			}
			return f.index(o, key, s)
		}
	}
	key := genExpr(e.Key)
	if calls(e.Key) {
		return func(f *frame) Value {
			o := obj(f)
			at := f.t.push(1)
			f.t.stack[at] = o
			k := key(f)
			f.t.top = at
			return f.load(o, k, s)
		}
	}
	return func(f *frame) Value {
		o := obj(f)
		return f.load(o, key(f), s)
	}
}

// load is index with the common case first.
func (f *frame) load(o, k Value, s *site) Value {
	if o.o != nil && o.o.kind == KindTable && k.o == &numberObject {
		tb := o.o.table
		if i := int(k.n); float64(i) == k.n && uint(i-1) < uint(len(tb.array)) {
			if v := tb.array[i-1]; v.o != nil {
				return v
			}
		}
	}
	return f.index(o, k, s)
}

func genFunction(fn *syntax.Function) eval {
	p := generate(fn)
	return func(f *frame) Value {
		p.source = f.fn.proto.source
		fn := &Function{proto: p}
		fn.self = object{kind: KindFunction, fn: fn}
		if len(p.ups) > 0 {
			fn.up = make([]*cell, len(p.ups))
			for i := range p.ups {
				if u := &p.ups[i]; u.FromLocal {
					fn.up[i] = f.cells[u.Local.Cell]
				} else {
					fn.up[i] = f.fn.up[u.Index]
				}
			}
		}
		f.t.Alloc(functionBytes + 8*len(p.ups))
		return Value{o: &fn.self}
	}
}

// genCallParts evaluates a function and its arguments, which it leaves on top of the stack.
func genCallParts(e syntax.Expr) func(f *frame) (fv Value, base, n int) {
	if m, ok := e.(*syntax.MethodExpr); ok {
		obj, name := genExpr(m.Object), String(m.Name)
		args := genPushed(m.Args)
		s := &site{line: m.Line, kind: "method", name: name.Str(), method: true}
		at := nameOf(m.Object, m.Line)
		return func(f *frame) (Value, int, int) {
			t := f.t
			self := obj(f)
			base := t.push(1)
			t.stack[base] = self
			fv := f.index(self, name, at)
			_, n := args(f)
			f.site = s
			return fv, base, n + 1
		}
	}
	c := e.(*syntax.CallExpr)
	fn, args, s := genExpr(c.Func), genPushed(c.Args), nameOf(c.Func, c.Line)
	return func(f *frame) (Value, int, int) {
		fv := fn(f)
		base, n := args(f)
		f.site = s
		return fv, base, n
	}
}

func genMulti(e syntax.Expr) multi {
	if _, ok := e.(*syntax.VarargExpr); ok {
		return func(f *frame) []Value { return f.varargs }
	}
	parts := genCallParts(e)
	return func(f *frame) []Value {
		fv, base, n := parts(f)
		return f.t.invoke(fv, base, n)
	}
}

func genConcat(e *syntax.ConcatExpr) eval {
	list := make([]eval, len(e.Parts))
	sites := make([]*site, len(e.Parts))
	for i, p := range e.Parts {
		list[i] = genExpr(p)
		sites[i] = nameOf(p, e.Line)
	}
	n := len(list)
	return func(f *frame) Value {
		t := f.t
		base := t.push(n)
		clear(t.stack[base : base+n])
		for i, e := range list {
			v := e(f)
			t.stack[base+i] = v
		}
		f.site = sites[0]
		v := f.concat(n, sites)
		t.top = base
		return v
	}
}

// argTable holds what came for "...", and its number as n.
func (f *frame) argTable() Value {
	tb := f.t.NewTable(len(f.varargs), 1)
	for i, v := range f.varargs {
		tb.SetInt(i+1, v)
	}
	tb.SetString("n", Number(float64(len(f.varargs))))
	return tb.Value()
}

func genTable(e *syntax.TableExpr) eval {
	type field struct {
		key, val eval
	}
	fields := make([]field, len(e.Items))
	var last multi
	for i, it := range e.Items {
		if it.Key != nil {
			fields[i].key = genExpr(it.Key)
		} else if i == len(e.Items)-1 && isMulti(it.Value) {
			last = genMulti(it.Value)
			fields = fields[:i]
			break
		}
		fields[i].val = genExpr(it.Value)
	}
	array, hash, s := roundSize(e.Array), roundSize(e.Hash), &site{line: e.Line}
	if last != nil {
		array = roundSize(e.Array - 1)
	}
	return func(f *frame) Value {
		t := f.t
		f.site = s
		tb := t.NewTable(array, hash)
		at := t.push(1)
		t.stack[at] = tb.Value()
		n := 0
		for i := range fields {
			fd := &fields[i]
			if fd.key != nil {
				k := fd.key(f)
				f.rawSet(tb, k, fd.val(f), s)
				continue
			}
			n++
			v := fd.val(f)
			f.append(tb, n, v, s)
		}
		if last != nil {
			more := last(f)
			if n+len(more) > len(tb.array) {
				t.Alloc(len(more) * valueBytes)
				tb.resizeArray(n + len(more))
			}
			copy(tb.array[n:], more)
		}
		t.top = at
		return tb.Value()
	}
}

// roundSize is the precision that sizes of constructors have in Lua 5.1: three bits and an exponent.
func roundSize(n int) int {
	e := 0
	x := n
	for x >= 16 {
		x = (x + 1) >> 1
		e++
	}
	return x << e
}

func (f *frame) append(tb *Table, i int, v Value, s *site) {
	if i <= len(tb.array) {
		tb.array[i-1] = v
		return
	}
	f.rawSet(tb, Number(float64(i)), v, s)
}

func (t *Table) resizeArray(n int) {
	used := 0
	if len(t.nodes) > 0 {
		used = len(t.nodes)
	}
	t.resize(n, used)
}

func constant(c syntax.ConstExpr) Value {
	switch v := c.Value.(type) {
	case bool:
		return Bool(v)
	case float64:
		return Number(v)
	case string:
		return Constant(v)
	}
	return Nil
}
