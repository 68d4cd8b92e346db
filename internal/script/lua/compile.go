package lua

import (
	"fmt"

	"sigrun/internal/script/lua/syntax"
)

// compiler walks the tree of a chunk and picks a closure of code_*.go for each node.
type compiler struct {
	source *source
	sites  map[site]*site // equal sites share their memory

	// fallback is set in the copy that compiles the general closures behind a formula. They need no formulas.
	fallback bool
}

func compile(tree *syntax.Chunk, s *source) *proto {
	return compiler{source: s, sites: map[site]*site{}}.function(&tree.Function)
}

func (c compiler) share(s site) *site {
	p := c.sites[s]
	if p == nil {
		p = new(s)
		c.sites[s] = p
	}
	return p
}

func (c compiler) at(line int) *site { return c.share(site{line: int32(line)}) }

func (c compiler) named(e syntax.Expr, line int) *site { return c.share(nameOf(e, line)) }

func (c compiler) field(name string, at *site) *field {
	c.source.fields++
	return &field{name: Constant(name), at: at, cache: c.source.fields - 1}
}

// levelsPerTick is how many levels of nesting in a function add one tick to the cost of calling it.
// The stacks are checked at a fixed interval of ticks (see depth.go).
const levelsPerTick = 16

func (c compiler) function(fn *syntax.Function) *proto {
	return &proto{
		source: c.source, params: len(fn.Params), vararg: fn.Vararg, slots: fn.Slots, cells: fn.Cells,
		ups: fn.Upvalues, captures: capturesOf(fn),
		body: c.block(fn.Body), argCell: fn.ParamCells, cost: 1 + fn.Depth/levelsPerTick,
	}
}

func (c compiler) block(tree []syntax.Stmt) exec {
	b := make([]exec, 0, len(tree))
	for _, s := range tree {
		if code := c.statement(s); code != nil { // an empty "do end" compiles to nil
			b = append(b, code)
		}
	}
	return sequence(b...)
}

func (c compiler) statement(s syntax.Stmt) exec {
	switch s := s.(type) {
	case *syntax.LocalStmt:
		return c.local(s)
	case *syntax.LocalFunctionStmt:
		if s.Var.Captured {
			return genLocalFunction(s.Var.Cell, c.function(s.Func.Func))
		}
		return c.setRegister(s.Var.Slot, s.Func)
	case *syntax.AssignStmt:
		return c.assign(s)
	case *syntax.CallStmt:
		return genCallStatement(c.call(s.Call))
	case *syntax.DoStmt:
		return c.block(s.Body)
	case *syntax.IfStmt:
		branches := make([]branch, len(s.Conds))
		for i, cond := range s.Conds {
			branches[i] = branch{c.test(cond), c.block(s.Bodies[i])}
		}
		return genIf(branches, c.block(s.Else))
	case *syntax.WhileStmt:
		return genWhile(&loop{c.block(s.Body), c.at(s.Line)}, c.test(s.Cond))
	case *syntax.RepeatStmt:
		return genRepeat(&loop{c.block(s.Body), c.at(s.Line)}, c.test(s.Cond))
	case *syntax.NumForStmt:
		return c.numericFor(s)
	case *syntax.GenForStmt:
		return c.genericFor(s)
	case *syntax.ReturnStmt:
		if len(s.Values) == 1 && isCall(s.Values[0]) {
			return c.call(s.Values[0]).tail
		}
		return genReturn(new(c.list(s.Values)))
	case *syntax.Mark:
		hook := c.eval(s)
		return func(f *frame) signal { hook(f); return next }
	case *syntax.BreakStmt:
		return func(*frame) signal { return broke }
	}
	panic(fmt.Sprintf("BUG: unknown statement %T", s))
}

func (c compiler) numericFor(s *syntax.NumForStmt) exec {
	l := &numericFor{loop: loop{c.block(s.Body), c.at(s.Line)}, atStart: c.at(s.DoLine),
		from: c.operand(s.From), limit: c.operand(s.Limit), step: c.operand(s.Step),
		declare: genDeclare(s.Var), captured: s.Var.Captured, slot: s.Var.Slot}
	if !s.Var.Used {
		l.slot = -1
	}
	return l.run
}

func (c compiler) genericFor(s *syntax.GenForStmt) exec {
	at := &site{line: int32(s.Line), call: true, name: "(for generator)"}
	l := &genericFor{loop: loop{c.block(s.Body), at}, values: c.list(s.Values), base: s.Base}
	for _, v := range s.Vars {
		l.vars = append(l.vars, genDeclare(v))
	}
	return l.run
}

func (c compiler) local(s *syntax.LocalStmt) exec {
	if len(s.Vars) == 1 && len(s.Values) == 1 {
		v, val := s.Vars[0], s.Values[0]
		if v.Captured {
			return genSet(genDeclare(v), new(c.operand(val)))
		}
		return c.setRegister(v.Slot, val)
	}
	a := &assignment{values: c.list(s.Values)}
	for _, v := range s.Vars {
		a.targets = append(a.targets, target{set: genDeclare(v)})
	}
	return a.run
}

func (c compiler) assign(s *syntax.AssignStmt) exec {
	if len(s.Targets) > 1 || len(s.Values) > 1 {
		return c.assignment(s)
	}
	val := s.Values[0]
	switch to := s.Targets[0].(type) {
	case *syntax.IndexExpr:
		if name, ok := constantString(to.Key); ok {
			b := c.keptPair(to.Object, val, s.Line)
			return genSetField(b, c.field(name, b.atX))
		}
		if calls(val) && (readLate(to.Object) || readLate(to.Key)) {
			return c.assignment(s)
		}
		keep := calls(val) && (temporary(to.Object) || temporary(to.Key))
		return genSetIndex(c.keptPair(to.Object, to.Key, s.Line), new(c.operand(val)), keep)
	case *syntax.LocalExpr:
		if !to.Local.Captured {
			return c.setRegister(to.Local.Slot, val)
		}
	}
	return genSet(c.setVariable(s.Targets[0], s.Line), new(c.operand(val)))
}

func (c compiler) assignment(s *syntax.AssignStmt) exec {
	a := &assignment{values: c.list(s.Values)}
	for _, to := range s.Targets {
		ix, ok := to.(*syntax.IndexExpr)
		if !ok {
			a.targets = append(a.targets, target{set: c.setVariable(to, s.Line)})
			continue
		}
		a.targets = append(a.targets, target{place: len(a.places.fixed), at: c.named(ix.Object, s.Line)})
		for _, e := range []syntax.Expr{ix.Object, ix.Key} {
			if readLate(e) {
				a.late = append(a.late, len(a.places.fixed))
			}
			a.places.fixed = append(a.places.fixed, c.operand(e))
		}
	}
	return a.run
}

func (c compiler) setRegister(slot int, val syntax.Expr) exec {
	if op := asOperation(val, maxFormulaDepth); op != nil {
		c.fallback = true
		return op.genSet(slot, genSetRegister(slot, new(c.operand(val))))
	}
	return genSetRegister(slot, new(c.operand(val)))
}

func (c compiler) setVariable(e syntax.Expr, line int) setter {
	switch e := e.(type) {
	case *syntax.LocalExpr:
		return genSetLocal(e.Local)
	case *syntax.UpvalueExpr:
		i := e.Index
		return func(f *frame, v Value) { f.fn.up[i].v = v }
	}
	return c.field(e.(*syntax.GlobalExpr).Name, c.at(line)).setGlobal
}

// operand compiles an expression for its first value.
func (c compiler) operand(e syntax.Expr) operand {
	if o, ok := inPlace(e); ok {
		return o
	}
	return computed(c.eval(plain(e)))
}

// eval compiles an expression that is neither a constant nor a register.
func (c compiler) eval(e syntax.Expr) eval {
	switch e := e.(type) {
	case *syntax.LocalExpr:
		i := e.Local.Cell
		return func(f *frame) Value { return f.cells[i].v }
	case *syntax.UpvalueExpr:
		i := e.Index
		return func(f *frame) Value { return f.fn.up[i].v }
	case *syntax.GlobalExpr:
		return genGlobal(c.field(e.Name, c.at(e.Line)))
	case *syntax.IndexExpr:
		if name, ok := constantString(e.Key); ok {
			member := c.field(name, c.named(e.Object, e.Line))
			if global, ok := e.Object.(*syntax.GlobalExpr); ok {
				return genGlobalField(c.field(global.Name, c.at(global.Line)), member)
			}
			return genField(new(c.operand(e.Object)), member)
		}
		if i, ok := constantIndex(e.Key); ok {
			return genElement(new(c.operand(e.Object)), i, c.named(e.Object, e.Line))
		}
		return genIndex(c.keptPair(e.Object, e.Key, e.Line))
	case *syntax.FunctionExpr:
		return c.function(e.Func).closure
	case *syntax.VarargExpr:
		return func(f *frame) Value { return first(f.varargs) }
	case syntax.ArgExpr:
		return (*frame).argTable
	case *syntax.CallExpr, *syntax.MethodExpr:
		return genCallValue(c.call(e))
	case *syntax.Mark:
		return genHook(c.source.hook, e, c.at(e.Line))
	case *syntax.TableExpr:
		return c.table(e)
	}
	return c.operator(e)
}

func (c compiler) operator(e syntax.Expr) eval {
	switch e := e.(type) {
	case *syntax.ConcatExpr:
		sites := make([]*site, len(e.Parts))
		for i, p := range e.Parts {
			sites[i] = c.named(p, e.Line)
		}
		return genConcat(&list{fixed: c.operands(e.Parts)}, sites)
	case *syntax.AndExpr:
		return genLogical(&binary{x: c.operand(e.X), y: c.operand(e.Y)}, false)
	case *syntax.OrExpr:
		return genLogical(&binary{x: c.operand(e.X), y: c.operand(e.Y)}, true)
	case *syntax.NegExpr:
		x, at := c.operand(e.X), c.named(e.X, e.Line)
		return func(f *frame) Value { return f.negate(x.get(f), at) }
	case *syntax.LenExpr:
		x, at := c.operand(e.X), c.named(e.X, e.Line)
		return func(f *frame) Value { return f.length(x.get(f), at) }
	case *syntax.BinaryExpr:
		if op := asOperation(e, maxFormulaDepth); op != nil && !c.fallback {
			c.fallback = true
			return op.genValue(c.operator(e))
		}
		if gen := arithmetic[e.Op]; gen != nil {
			b := c.pair(e.X, e.Y, e.Line)
			b.atY = c.named(e.Y, e.Line)
			return gen(b)
		}
	}
	cond := c.test(e)
	return func(f *frame) Value { return Bool(cond(f)) }
}

// test compiles an expression for its truth.
func (c compiler) test(e syntax.Expr) test {
	switch e := plain(e).(type) {
	case *syntax.NotExpr:
		x := c.test(e.X)
		return func(f *frame) bool { return !x(f) }
	case *syntax.AndExpr:
		x, y := c.test(e.X), c.test(e.Y)
		return func(f *frame) bool { return x(f) && y(f) }
	case *syntax.OrExpr:
		x, y := c.test(e.X), c.test(e.Y)
		return func(f *frame) bool { return x(f) || y(f) }
	case *syntax.BinaryExpr:
		if gen := comparisons[e.Op]; gen != nil {
			general := gen(c.keptPair(e.X, e.Y, e.Line))
			if l := asLeaf(e); l != nil {
				return genLeafOrder(l, general)
			}
			return general
		}
	}
	x := c.operand(e)
	return func(f *frame) bool { return x.get(f).Truth() }
}

// pair compiles two operands, to be evaluated in the order of C Lua.
func (c compiler) pair(x, y syntax.Expr, line int) *binary {
	b := &binary{x: c.operand(x), y: c.operand(y), atX: c.named(x, line)}
	if readLate(x) && calls(y) {
		b.rightFirst()
	}
	return b
}

// keptPair compiles two operands, and keeps a temporary left one on the stack while the right one runs, so that it
// counts as reachable memory. It is for operations whose left operand is often a table or a string.
func (c compiler) keptPair(x, y syntax.Expr, line int) *binary {
	b := c.pair(x, y, line)
	if temporary(x) && calls(y) {
		b.keepLeft()
	}
	return b
}

func (c compiler) operands(exprs []syntax.Expr) []operand {
	out := make([]operand, len(exprs))
	for i, e := range exprs {
		out[i] = c.operand(e)
	}
	return out
}

func (c compiler) list(exprs []syntax.Expr) list {
	if last := len(exprs) - 1; last >= 0 && isMulti(exprs[last]) {
		return list{c.operands(exprs[:last]), c.multi(exprs[last])}
	}
	return list{fixed: c.operands(exprs)}
}

// multi compiles a call or "..." for all its values.
func (c compiler) multi(e syntax.Expr) multi {
	if isCall(e) {
		return c.call(e).results
	}
	return func(f *frame) []Value { return f.varargs }
}

func (c compiler) call(e syntax.Expr) *call {
	if m, ok := e.(*syntax.MethodExpr); ok {
		return &call{
			target: c.operand(m.Object), method: c.field(m.Name, c.named(m.Object, m.Line)), args: c.list(m.Args),
			at: &site{line: int32(m.Line), call: true, kind: "method", name: m.Name},
		}
	}
	fn := e.(*syntax.CallExpr)
	at := nameOf(fn.Func, fn.Line)
	at.call = true
	return &call{target: c.operand(fn.Func), args: c.list(fn.Args), at: c.share(at)}
}

func (c compiler) table(e *syntax.TableExpr) eval {
	t := &constructor{
		items: make([]item, 0, len(e.Items)), array: roundSize(e.Array), hash: roundSize(e.Hash), at: c.at(e.Line),
	}
	for i, it := range e.Items {
		switch {
		case it.Key != nil:
			t.items = append(t.items, item{*c.pair(it.Key, it.Value, it.Line), true})
		case i == len(e.Items)-1 && isMulti(it.Value):
			t.rest, t.array = c.multi(it.Value), roundSize(e.Array-1)
		default:
			t.items = append(t.items, item{binary: binary{y: c.operand(it.Value)}})
		}
	}
	return t.build
}
