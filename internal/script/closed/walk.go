package closed

import (
	"slices"
	"strings"

	"sigrun/internal/script/lua/syntax"
)

// function visits the body of a function and returns its summary.
func (a *analysis) function(tree *syntax.Function) *function {
	f, outer, when := &function{tree: tree}, a.current, a.when
	a.current, a.when = f, nil
	for _, local := range tree.Params {
		p := &parameter{}
		f.params = append(f.params, p)
		a.declare(local, p)
	}
	a.block(tree.Body)
	for _, v := range f.variables { // only now are all their values and uses known
		if v.asKey > 0 {
			a.line = v.asKey
			for _, held := range v.values {
				a.requireKey(held)
			}
		}
	}
	a.current, a.when = outer, when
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
		a.branches(s)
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
		a.giveUp(whySyntax)
	}
}

const whySyntax = "has code that the analysis does not know"

// branches visits each block of an "if" under the conditions that lead to it.
func (a *analysis) branches(s *syntax.IfStmt) {
	outer := a.when
	for i, body := range s.Bodies {
		condition, before := a.operand(s.Conds[i]), a.when
		a.when = both(before, condition)
		a.block(body)
		a.when = both(before, unary(opNot, condition))
	}
	a.block(s.Else)
	a.when = outer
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
			a.line = target.Line
			a.giveUp("assigns to a global")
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
	callee := a.eval(call.Func)
	if table, isLiteral := only(call.Args).(*syntax.TableExpr); isLiteral && callee == iterator {
		item := &variable{values: a.items(table)}
		a.current.variables = append(a.current.variables, item)
		return item
	}
	args := a.list(call.Args)
	if callee == iterator {
		return a.read(args.at(0), anyIndex)
	}
	a.line = call.Line
	a.call(callee, args)
	return nil
}

// use visits expressions whose values escape.
func (a *analysis) use(exprs ...syntax.Expr) {
	for _, e := range exprs {
		a.operand(e)
	}
}

// operand visits an expression whose value escapes, if only to a metamethod, and returns the value.
func (a *analysis) operand(e syntax.Expr) value {
	v := a.eval(e)
	a.escape(v)
	return v
}

func (a *analysis) list(exprs []syntax.Expr) list {
	values := make([]value, len(exprs))
	for i, e := range exprs {
		values[i] = a.eval(e)
	}
	if last := len(exprs) - 1; last >= 0 {
		_, isSingle := values[last].(formula)
		switch exprs[last].(type) {
		case *syntax.CallExpr, *syntax.MethodExpr, *syntax.VarargExpr:
			if !isSingle {
				return list{fixed: values[:last], variadic: true, rest: values[last]}
			}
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
		return a.global(e)
	case *syntax.ParenExpr:
		return a.eval(e.X)
	case *syntax.FunctionExpr:
		return a.function(e.Func)
	case *syntax.IndexExpr:
		object, key := a.eval(e.Object), a.eval(e.Key)
		a.line = e.Line
		return a.index(object, key)
	case *syntax.CallExpr:
		callee := a.eval(e.Func)
		if callee == register {
			a.register(e.Args)
			return nil
		}
		args := a.list(e.Args)
		a.line = e.Line
		return a.call(callee, args)
	}
	return a.operation(e)
}

func (a *analysis) global(e *syntax.GlobalExpr) value {
	a.line = e.Line
	switch {
	case e.Name == "KEYS" && a.keys != nil:
		return a.keys
	case e.Name == "ARGV" && a.args != nil:
		return a.args
	}
	return a.mention(globals[e.Name])
}

// operation visits the parts of an expression that is neither a name nor a call.
func (a *analysis) operation(e syntax.Expr) (result value) {
	switch e := e.(type) {
	case *syntax.LenExpr:
		a.read(a.eval(e.X), anyIndex)
	case *syntax.MethodExpr:
		a.use(e.Object)
		a.use(e.Args...)
	case *syntax.BinaryExpr:
		x, y := a.operand(e.X), a.operand(e.Y)
		if strings.IndexByte("+-*/%=!", e.Op) >= 0 {
			return compute(operator(e.Op), x, y)
		}
	case *syntax.AndExpr:
		return compute(opAnd, a.operand(e.X), a.operand(e.Y))
	case *syntax.OrExpr:
		return compute(opOr, a.operand(e.X), a.operand(e.Y))
	case *syntax.NotExpr:
		return unary(opNot, a.operand(e.X))
	case *syntax.NegExpr:
		a.use(e.X)
	case *syntax.ConcatExpr:
		result = a.operand(e.Parts[0])
		for _, part := range e.Parts[1:] {
			result = compute(opConcat, result, a.operand(part))
		}
	case *syntax.TableExpr:
		a.items(e)
	case *syntax.VarargExpr, syntax.ArgExpr:
	default:
		a.giveUp(whySyntax)
	}
	return result
}

// items visits a table constructor, and returns the terms that the table holds.
func (a *analysis) items(table *syntax.TableExpr) (held []value) {
	for _, item := range table.Items {
		if item.Key != nil {
			a.use(item.Key)
		}
		held = append(held, termOf(a.operand(item.Value)))
	}
	return held
}

func (a *analysis) index(object, key value) value {
	if library, ok := object.(builtin); ok && members[library] != nil {
		name, _ := key.(constant)
		return a.mention(members[library][name])
	}
	if object == stringLibrary && key == constant("format") {
		return format
	}
	a.escape(key) // an __index function may receive the key
	return a.read(object, positive(key))
}

// maxConstant is the longest string that is followed, in bytes. It bounds the cost of each use of a constant.
const maxConstant = 256

func constantOf(e syntax.ConstExpr) value {
	switch v := e.Value.(type) {
	case string:
		if len(v) > maxConstant {
			return nil
		}
		return constant(v)
	case float64:
		return ofNumber(v).scalar
	case bool:
		return ofBool(v).scalar
	}
	return scalar{kind: kindNil}
}
