package lua

import (
	"slices"

	"sigrun/internal/script/lua/syntax"
)

// Hook is called before a line of a chunk runs. It may call into t. Its error ends the script,
// and cannot be caught.
type Hook func(t *Thread, line int) error

func genHook(hook Hook, m *syntax.Mark, at *site) eval {
	return func(f *frame) Value {
		f.site, f.mark = at, m
		if err := hook(f.t, m.Line); err != nil {
			panic(f.t.newError(String(err.Error()), true))
		}
		return Bool(true)
	}
}

// Variable is a name and its current value.
type Variable struct {
	Name  string
	Value Value
}

// Activation is a running function, as a debugger shows it.
type Activation struct {
	Name     string // the name used at the call site; "" if unknown
	Line     int
	Locals   []Variable // in order of declaration
	Upvalues []Variable
}

// Stack returns the running functions that have a hook, the innermost first.
func (t *Thread) Stack() (stack []Activation) {
	for caller, f := range slices.Backward(t.frames[1 : t.depth+1]) {
		if f.fn.proto.source.hook == nil {
			continue
		}
		a := Activation{Line: f.mark.Line}
		if call := t.frames[caller].site; call != nil && call.call && !f.outer && f.tails == 0 {
			a.Name = call.name
		}
		for _, l := range f.mark.Locals {
			v := f.regs[l.Slot]
			if l.Captured {
				v = f.cells[l.Cell].v
			}
			a.Locals = append(a.Locals, Variable{l.Name, v})
		}
		for i, up := range f.fn.proto.ups {
			a.Upvalues = append(a.Upvalues, Variable{up.Local.Name, f.fn.up[i].v})
		}
		stack = append(stack, a)
	}
	return stack
}
