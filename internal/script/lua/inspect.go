package lua

import (
	"strings"

	"sigrun/internal/script/lua/syntax"
)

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

// plain strips from e what does not change its first value: parentheses, "true and", "nil or".
func plain(e syntax.Expr) syntax.Expr {
	switch e := e.(type) {
	case *syntax.ParenExpr:
		return plain(e.X)
	case *syntax.AndExpr:
		if c, ok := e.X.(syntax.ConstExpr); ok && constant(c).Truth() {
			return plain(e.Y)
		}
	case *syntax.OrExpr:
		if c, ok := e.X.(syntax.ConstExpr); ok && !constant(c).Truth() {
			return plain(e.Y)
		}
	}
	return e
}

func constantString(e syntax.Expr) (string, bool) {
	c, _ := plain(e).(syntax.ConstExpr)
	s, ok := c.Value.(string)
	return s, ok
}

// constantIndex returns e if it is a constant that may be an index of a table's array.
func constantIndex(e syntax.Expr) (int, bool) {
	c, _ := plain(e).(syntax.ConstExpr)
	n, ok := c.Value.(float64)
	return int(n), ok && arrayClass(Number(n)) >= 0
}

// capturesOf lists where a closure of fn finds its upvalues.
func capturesOf(fn *syntax.Function) []capture {
	captures := make([]capture, len(fn.Upvalues))
	for i, u := range fn.Upvalues {
		if u.FromLocal {
			captures[i] = capture{local: true, index: int32(u.Local.Cell)}
		} else {
			captures[i] = capture{index: int32(u.Index)}
		}
	}
	return captures
}

// nameOf says what an expression is called in errors.
func nameOf(e syntax.Expr, line int) site {
	s := site{line: int32(line)}
	switch e := plain(e).(type) {
	case *syntax.LocalExpr:
		s.kind, s.name = "local", e.Local.Name
	case *syntax.UpvalueExpr:
		s.kind, s.name = "upvalue", e.Name
	case *syntax.GlobalExpr:
		s.kind, s.name = "global", e.Name
	case *syntax.IndexExpr:
		s.kind, s.name = "field", "?"
		if name, ok := constantString(e.Key); ok {
			s.name = CString(name)
		}
	}
	return s
}

// calls reports whether evaluating e may run other code.
func calls(e syntax.Expr) bool {
	switch plain(e).(type) {
	case syntax.ConstExpr, *syntax.LocalExpr, *syntax.UpvalueExpr, *syntax.GlobalExpr, *syntax.VarargExpr,
		*syntax.FunctionExpr:
		return false
	}
	return true
}

// temporary reports whether nothing else may hold the value of e while other code runs.
// Such a value has to lie on the stack meanwhile, where the measuring of memory sees it.
func temporary(e syntax.Expr) bool {
	_, upvalue := plain(e).(*syntax.UpvalueExpr)
	return upvalue || calls(e)
}

// readLate reports whether e is a local that a call may change. C Lua reads a local only when
// the operation runs, so in n + f() it sees what f has assigned to n.
func readLate(e syntax.Expr) bool {
	l, ok := plain(e).(*syntax.LocalExpr)
	return ok && l.Local.SetByClosure
}

func isCall(e syntax.Expr) bool {
	switch e.(type) {
	case *syntax.CallExpr, *syntax.MethodExpr:
		return true
	}
	return false
}

func isMulti(e syntax.Expr) bool {
	_, dots := e.(*syntax.VarargExpr)
	return dots || isCall(e)
}

// inPlace returns e as an operand if it is a constant or a register.
func inPlace(e syntax.Expr) (o operand, ok bool) {
	switch e := plain(e).(type) {
	case syntax.ConstExpr:
		return operand{slot: -1, constant: constant(e)}, true
	case *syntax.LocalExpr:
		return operand{slot: e.Local.Slot}, !e.Local.Captured
	}
	return o, false
}

// asLeaf returns e as a leaf if it is one, else nil.
func asLeaf(e syntax.Expr) *leaf {
	b, ok := plain(e).(*syntax.BinaryExpr)
	if !ok || strings.IndexByte("<>lg", b.Op) < 0 {
		return nil
	}
	x, okX := inPlace(b.X)
	y, okY := inPlace(b.Y)
	xIsLocal := okX && x.slot >= 0
	yIsLocalOrNumber := okY && (y.slot >= 0 || y.constant.IsNumber())
	if !xIsLocal || !yIsLocalOrNumber {
		return nil
	}
	return &leaf{b.Op, x.slot, y.slot, y.constant.n}
}
