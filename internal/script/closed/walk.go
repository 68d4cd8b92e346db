package closed

import (
	"slices"
	"strconv"

	"sigrun/internal/script/lua/syntax"
)

// function visits the body of a function and returns its summary.
func (a *analysis) function(tree *syntax.Function) *function {
	f, outer := &function{tree: tree}, a.current
	a.current = f
	for _, local := range tree.Params {
		p := &parameter{}
		f.params = append(f.params, p)
		a.declare(local, p)
	}
	a.block(tree.Body)
	for _, v := range f.variables { // only now are all their values and uses known
		if v.mustBeKey {
			for _, held := range v.values {
				a.requireKey(held)
			}
		}
	}
	a.current = outer
	return f
}

// declare gives a local its initial value.
func (a *analysis) declare(local *syntax.Local, v value) {
	if !local.Assigned {
		a.locals[local] = v
		return
	}
	a.escape(v)
	if !local.SetByClosure {
		declared := &variable{}
		a.locals[local] = declared
		a.current.variables = append(a.current.variables, declared)
		a.store(local, v)
	}
}

// store adds v to the values of a local, if they are being collected.
func (a *analysis) store(local *syntax.Local, v value) {
	if _, isVariable := v.(*variable); isVariable {
		v = nil // treat as unknown, to avoid checking variables in dependency order
	}
	if target, ok := a.locals[local].(*variable); ok {
		target.values = append(target.values, v)
	}
}

func (a *analysis) block(body []syntax.Stmt) {
	for _, s := range body {
		a.statement(s)
	}
}

func (a *analysis) statement(s syntax.Stmt) {
	switch s := s.(type) {
	case *syntax.LocalStmt:
		values := a.list(s.Values)
		for i, local := range s.Vars {
			a.declare(local, values.at(i))
		}
	case *syntax.LocalFunctionStmt:
		f := a.function(s.Func.Func)
		if slices.ContainsFunc(f.tree.Upvalues, func(u syntax.Upvalue) bool { return u.Local == s.Var }) {
			a.escape(f) // the recursive calls were visited before there was a summary
		}
		a.declare(s.Var, f)
	case *syntax.AssignStmt:
		a.assign(s)
	case *syntax.CallStmt:
		a.use(s.Call)
	case *syntax.DoStmt:
		a.block(s.Body)
	case *syntax.IfStmt:
		a.use(s.Conds...)
		for _, body := range s.Bodies {
			a.block(body)
		}
		a.block(s.Else)
	case *syntax.WhileStmt:
		a.use(s.Cond)
		a.block(s.Body)
	case *syntax.RepeatStmt:
		a.block(s.Body) // first, because the condition sees its locals
		a.use(s.Cond)
	case *syntax.NumForStmt:
		a.use(s.From, s.Limit, s.Step)
		a.block(s.Body)
	case *syntax.GenForStmt:
		elements := a.iterate(s.Values)
		if len(s.Vars) > 1 {
			a.declare(s.Vars[1], elements)
		}
		a.block(s.Body)
	case *syntax.ReturnStmt:
		a.use(s.Values...)
	case *syntax.BreakStmt:
	default:
		a.giveUp()
	}
}

func (a *analysis) assign(s *syntax.AssignStmt) {
	values := a.list(s.Values)
	a.escapeAll(values)
	for i, target := range s.Targets {
		switch target := target.(type) {
		case *syntax.LocalExpr:
			a.store(target.Local, values.at(i))
		case *syntax.IndexExpr:
			a.use(target.Object, target.Key)
		case *syntax.GlobalExpr:
			a.giveUp()
		}
	}
}

// iterate visits the expressions after "in", and returns the value of the loop's second variable. pairs and ipairs
// return their table, so only here, where the script cannot see their results, does the table not escape.
func (a *analysis) iterate(exprs []syntax.Expr) value {
	call, ok := only(exprs).(*syntax.CallExpr)
	if !ok {
		a.use(exprs...)
		return nil
	}
	callee, args := a.eval(call.Func), a.list(call.Args)
	if callee == iterator {
		return a.read(args.at(0))
	}
	a.call(callee, args)
	return nil
}

// use visits expressions whose values escape.
func (a *analysis) use(exprs ...syntax.Expr) {
	for _, e := range exprs {
		a.escape(a.eval(e))
	}
}

func (a *analysis) list(exprs []syntax.Expr) list {
	values := make([]value, len(exprs))
	for i, e := range exprs {
		values[i] = a.eval(e)
	}
	if last := len(exprs) - 1; last >= 0 {
		switch exprs[last].(type) {
		case *syntax.CallExpr, *syntax.MethodExpr, *syntax.VarargExpr:
			return list{fixed: values[:last], variadic: true, rest: values[last]}
		}
	}
	return list{fixed: values}
}

// eval visits an expression. The caller must follow the value or let it escape, unless the script drops it.
func (a *analysis) eval(e syntax.Expr) value {
	switch e := e.(type) {
	case syntax.ConstExpr:
		return constantOf(e)
	case *syntax.LocalExpr:
		return a.locals[e.Local]
	case *syntax.UpvalueExpr:
		return a.locals[a.current.tree.Upvalues[e.Index].Local]
	case *syntax.GlobalExpr:
		if e.Name == "KEYS" && a.keys != nil {
			return a.keys
		}
		return a.mention(globals[e.Name])
	case *syntax.ParenExpr:
		return a.eval(e.X)
	case *syntax.FunctionExpr:
		return a.function(e.Func)
	case *syntax.IndexExpr:
		return a.index(a.eval(e.Object), a.eval(e.Key))
	case *syntax.CallExpr:
		callee := a.eval(e.Func)
		if callee != register {
			return a.call(callee, a.list(e.Args))
		}
		a.register(e.Args)
	default:
		a.operands(e)
	}
	return nil
}

// operands visits the parts of an expression whose result is unknown. Most escape, if only to a metamethod.
func (a *analysis) operands(e syntax.Expr) {
	switch e := e.(type) {
	case *syntax.LenExpr:
		a.read(a.eval(e.X))
	case *syntax.MethodExpr:
		a.use(e.Object)
		a.use(e.Args...)
	case *syntax.BinaryExpr:
		a.use(e.X, e.Y)
	case *syntax.AndExpr:
		a.use(e.X, e.Y)
	case *syntax.OrExpr:
		a.use(e.X, e.Y)
	case *syntax.NotExpr:
		a.use(e.X)
	case *syntax.NegExpr:
		a.use(e.X)
	case *syntax.ConcatExpr:
		a.use(e.Parts...)
	case *syntax.TableExpr:
		for _, item := range e.Items {
			if item.Key != nil {
				a.use(item.Key)
			}
			a.use(item.Value)
		}
	case *syntax.VarargExpr, syntax.ArgExpr:
	default:
		a.giveUp()
	}
}

func (a *analysis) index(object, key value) value {
	if library, ok := object.(builtin); ok && members[library] != nil {
		name, _ := key.(constant)
		return a.mention(members[library][name])
	}
	a.escape(key) // an __index function may receive the key
	return a.read(object)
}

// maxConstant is the longest string that is followed, in bytes. It bounds the cost of each use of a constant.
const maxConstant = 256

func constantOf(e syntax.ConstExpr) value {
	switch v := e.Value.(type) {
	case string:
		if len(v) <= maxConstant {
			return constant(v)
		}
	case float64:
		if v > 0 && v == float64(int32(v)) {
			return constant(strconv.Itoa(int(v)))
		}
	}
	return nil
}
