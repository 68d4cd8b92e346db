package lua

import "sigrun/internal/lua/syntax"

// signal says how a statement ended.
type signal int

const (
	next signal = iota
	broke
	returned // f.ret has the results
	tailCall // f.tail is to be called with f.ret
)

type (
	exec func(f *frame) signal
	eval func(f *frame) Value
	// multi gives any number of values, valid until the next call.
	multi func(f *frame) []Value
	test  func(f *frame) bool
)

// proto is the compiled code of a function, which all its closures share.
type proto struct {
	source  string // "@user_script"
	params  int
	vararg  bool
	slots   int // registers that it needs
	cells   int // captured locals that it declares
	ups     []syntax.Upvalue
	body    []exec
	argCell []int // the cell of each parameter, or -1
	cost    int   // ticks of a call
	size    int   // bytes of its source
}

// Compile compiles a chunk. name stands in errors ("user_script"), with the source "@name".
func Compile(src, name string) (*Chunk, error) { return CompileParts(src, nil, name) }

// CompileParts is Compile for a source that may come in parts; see syntax.Parse.
func CompileParts(src string, more func() string, name string) (*Chunk, error) {
	fn, err := syntax.Parse(src, more, name)
	if err != nil {
		return nil, err
	}
	p := generate(fn)
	p.source = "@" + name
	return &Chunk{p, p.size}, nil
}

// Chunk is a compiled chunk. It may be used in any State.
type Chunk struct {
	p    *proto
	size int
}

// Function makes a function of the chunk, without upvalues.
func (c *Chunk) Function() Value {
	fn := &Function{proto: c.p}
	fn.self = object{kind: KindFunction, fn: fn}
	return Value{o: &fn.self}
}

// Bytes estimates what the compiled chunk takes.
func (c *Chunk) Bytes() int { return 512 + CodeBytes(c.size) }

// CodeBytes estimates what code takes that is compiled from so many bytes of source.
func CodeBytes(source int) int { return codeBytes * source }

// levelsPerTick is how deep a function may nest what it does for each tick that a call
// of it costs: the stacks are looked at every so many ticks (see depth.go).
const levelsPerTick = 16

func generate(fn *syntax.Function) *proto {
	return &proto{params: fn.Params, vararg: fn.Vararg, slots: fn.Slots, cells: fn.Cells, ups: fn.Upvalues,
		body: genBlock(fn.Body), argCell: fn.ParamCells, cost: 1 + fn.Depth/levelsPerTick, size: fn.Size}
}

func genBlock(tree []syntax.Stmt) []exec {
	out := make([]exec, 0, len(tree))
	for _, s := range tree {
		out = append(out, genStmt(s))
	}
	return out
}

// genBody makes one function of a block.
func genBody(tree []syntax.Stmt) exec {
	body := genBlock(tree)
	switch len(body) {
	case 0:
		return func(*frame) signal { return next }
	case 1:
		return body[0]
	case 2:
		a, b := body[0], body[1]
		return func(f *frame) signal {
			if s := a(f); s != next {
				return s
			}
			return b(f)
		}
	}
	return func(f *frame) signal {
		for _, s := range body {
			if sig := s(f); sig != next {
				return sig
			}
		}
		return next
	}
}

func genStmt(s syntax.Stmt) exec {
	switch s := s.(type) {
	case *syntax.LocalStmt:
		return genLocal(s)
	case *syntax.AssignStmt:
		return genAssign(s)
	case *syntax.CallStmt:
		call := genMulti(s.Call)
		return func(f *frame) signal {
			call(f)
			return next
		}
	case *syntax.DoStmt:
		return genBody(s.Body)
	case *syntax.WhileStmt:
		return genWhile(s)
	case *syntax.RepeatStmt:
		return genRepeat(s)
	case *syntax.IfStmt:
		return genIf(s)
	case *syntax.NumForStmt:
		return genNumericFor(s)
	case *syntax.GenForStmt:
		return genGenericFor(s)
	case *syntax.LocalFunctionStmt:
		set := genDeclare(s.Var)
		fn := genFunction(s.Func.Func)
		bind := genSetLocal(s.Var)
		return func(f *frame) signal {
			set(f, Nil)
			bind(f, fn(f))
			return next
		}
	case *syntax.ReturnStmt:
		return genReturn(s)
	}
	return func(*frame) signal { return broke }
}

// genDeclare makes a fresh variable; genSetLocal changes the one that there is.
func genDeclare(l *syntax.Local) func(f *frame, v Value) {
	if l.Captured {
		c := l.Cell
		return func(f *frame, v Value) {
			f.t.Alloc(32)
			f.cells[c] = &cell{v}
		}
	}
	slot := l.Slot
	return func(f *frame, v Value) { f.regs[slot] = v }
}

func genSetLocal(l *syntax.Local) func(f *frame, v Value) {
	if l.Captured {
		c := l.Cell
		return func(f *frame, v Value) { f.cells[c].v = v }
	}
	slot := l.Slot
	return func(f *frame, v Value) { f.regs[slot] = v }
}

func genLocal(s *syntax.LocalStmt) exec {
	if len(s.Vars) == 1 && len(s.Values) == 1 {
		val := genExpr(s.Values[0])
		if !s.Vars[0].Captured {
			slot := s.Vars[0].Slot
			return func(f *frame) signal {
				v := val(f)
				f.regs[slot] = v
				return next
			}
		}
		set := genDeclare(s.Vars[0])
		return func(f *frame) signal {
			set(f, val(f))
			return next
		}
	}
	sets := make([]func(*frame, Value), len(s.Vars))
	for i, v := range s.Vars {
		sets[i] = genDeclare(v)
	}
	if len(s.Values) == 0 {
		return func(f *frame) signal {
			for _, set := range sets {
				set(f, Nil)
			}
			return next
		}
	}
	return genSpread(s.Values, sets)
}

// genSpread evaluates all values, then gives them to the setters, nil to those left over.
func genSpread(vals []syntax.Expr, sets []func(*frame, Value)) exec {
	list := genPushed(vals)
	n := len(sets)
	return func(f *frame) signal {
		t := f.t
		base, count := list(f)
		for i := range n {
			v := Nil
			if i < count {
				v = t.stack[base+i]
			}
			sets[i](f, v)
		}
		t.top = base
		return next
	}
}

// genPushed evaluates a list onto the stack and says where it starts and how many values there are.
func genPushed(list []syntax.Expr) func(f *frame) (base, n int) {
	fixed := make([]eval, 0, len(list))
	var last multi
	for i, e := range list {
		if i == len(list)-1 && isMulti(e) {
			last = genMulti(e)
			break
		}
		fixed = append(fixed, genExpr(e))
	}
	n := len(fixed)
	if last == nil {
		return func(f *frame) (int, int) {
			t := f.t
			base := t.push(n)
			for i, e := range fixed {
				v := e(f)
				t.stack[base+i] = v
			}
			return base, n
		}
	}
	return func(f *frame) (int, int) {
		t := f.t
		base := t.push(n)
		clear(t.stack[base : base+n])
		for i, e := range fixed {
			v := e(f)
			t.stack[base+i] = v
		}
		more := last(f)
		at := t.push(len(more))
		copy(t.stack[at:], more)
		return base, n + len(more)
	}
}

func isMulti(e syntax.Expr) bool {
	switch e.(type) {
	case *syntax.CallExpr, *syntax.MethodExpr, *syntax.VarargExpr:
		return true
	}
	return false
}

func genAssign(s *syntax.AssignStmt) exec {
	if len(s.Targets) == 1 && len(s.Values) == 1 {
		return genAssignOne(s.Targets[0], s.Values[0])
	}
	// The tables and keys of the targets are evaluated first, then the values; assigned is from the right.
	var prepare []eval
	type place struct {
		set  func(*frame, Value)
		at   int // of table and key among the prepared, or -1
		site *site
	}
	places := make([]place, len(s.Targets))
	for i, e := range s.Targets {
		if ix, ok := e.(*syntax.IndexExpr); ok {
			places[i] = place{at: len(prepare), site: nameOf(ix.Object, ix.Line)}
			prepare = append(prepare, genExpr(ix.Object), genExpr(ix.Key))
			continue
		}
		places[i] = place{set: genSetVariable(e), at: -1}
	}
	list := genPushed(s.Values)
	return func(f *frame) signal {
		t := f.t
		base := t.push(len(prepare))
		clear(t.stack[base : base+len(prepare)])
		for i, e := range prepare {
			v := e(f)
			t.stack[base+i] = v
		}
		vals, count := list(f)
		for i := len(places) - 1; i >= 0; i-- {
			v := Nil
			if i < count {
				v = t.stack[vals+i]
			}
			if p := places[i]; p.at >= 0 {
				f.setIndex(t.stack[base+p.at], t.stack[base+p.at+1], v, p.site)
			} else {
				p.set(f, v)
			}
		}
		t.top = base
		return next
	}
}

func genSetVariable(e syntax.Expr) func(*frame, Value) {
	switch e := e.(type) {
	case *syntax.LocalExpr:
		return genSetLocal(e.Local)
	case *syntax.UpvalueExpr:
		i := e.Index
		return func(f *frame, v Value) { f.fn.up[i].v = v }
	}
	g := e.(*syntax.GlobalExpr)
	name, s := String(g.Name), &site{line: g.Line}
	return func(f *frame, v Value) { f.setIndex(f.t.globals.Value(), name, v, s) }
}

func genAssignOne(target, val syntax.Expr) exec {
	v := genExpr(val)
	ix, ok := target.(*syntax.IndexExpr)
	if !ok {
		if l, ok := target.(*syntax.LocalExpr); ok && !l.Local.Captured {
			slot := l.Local.Slot
			return func(f *frame) signal {
				x := v(f)
				f.regs[slot] = x
				return next
			}
		}
		set := genSetVariable(target)
		return func(f *frame) signal {
			set(f, v(f))
			return next
		}
	}
	obj, key, s := genExpr(ix.Object), genExpr(ix.Key), nameOf(ix.Object, ix.Line)
	if calls(ix.Object) || calls(ix.Key) || calls(val) {
		return func(f *frame) signal {
			t := f.t
			base := t.push(2)
			t.stack[base], t.stack[base+1] = Nil, Nil
			o := obj(f)
			t.stack[base] = o
			k := key(f)
			t.stack[base+1] = k
			x := v(f)
			t.top = base
			f.store(o, k, x, s)
			return next
		}
	}
	return func(f *frame) signal {
		o := obj(f)
		k := key(f)
		f.store(o, k, v(f), s)
		return next
	}
}

// store is setIndex with the common case first.
func (f *frame) store(o, k, v Value, s *site) {
	if o.o != nil && o.o.kind == KindTable {
		if tb := o.o.table; tb.meta == nil && !tb.readonly {
			if k.o == &numberObject {
				if i := int(k.n); float64(i) == k.n && uint(i-1) < uint(len(tb.array)) {
					tb.array[i-1] = v
					return
				}
			}
			if p := tb.slot(k); p != nil {
				*p = v
				return
			}
			f.rawSet(tb, k, v, s)
			return
		}
	}
	f.setIndex(o, k, v, s)
}
