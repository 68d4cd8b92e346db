package lua

import "sigrun/internal/script/lua/syntax"

// genDeclare makes a fresh variable each time it runs.
func genDeclare(l *syntax.Local) setter {
	if !l.Captured {
		return genSetLocal(l)
	}
	c := l.Cell
	return func(f *frame, v Value) {
		st := f.t.State
		st.Alloc(cellBytes)
		f.cells[c] = st.recycler.cell(v)
	}
}

func genSetLocal(l *syntax.Local) setter {
	if l.Captured {
		c := l.Cell
		return func(f *frame, v Value) { f.cells[c].v = v }
	}
	slot := l.Slot
	return func(f *frame, v Value) { f.regs[slot] = v }
}

//go:noinline
func genSetRegister(slot int, val *operand) exec {
	return func(f *frame) signal {
		v := val.get(f) // may move the registers
		f.regs[slot] = v
		return next
	}
}

//go:noinline
func genSet(set setter, val *operand) exec {
	return func(f *frame) signal {
		set(f, val.get(f))
		return next
	}
}

// genSetField makes x.name = y.
//
//go:noinline
func genSetField(b *binary, c *field) exec {
	return func(f *frame) signal {
		c.set(f, b.x.get(f), b.y.get(f))
		return next
	}
}

// genSetIndex makes x[y] = val. With keep, x and y count as reachable while val is computed.
//
//go:noinline
func genSetIndex(b *binary, val *operand, keep bool) exec {
	return func(f *frame) signal {
		obj, k := b.x.get(f), b.y.get(f)
		if keep {
			at := f.t.push(2)
			f.t.stack[at], f.t.stack[at+1] = obj, k
		}
		v := val.get(f)
		if keep {
			f.t.top -= 2
		}
		if tb := obj.Table(); tb != nil && tb.meta == nil && !tb.readonly {
			if p := tb.element(k); p != nil {
				*p = v
				return next
			}
		}
		f.setIndex(obj, k, v, b.atX)
		return next
	}
}

// assignment gives any number of values to any number of targets. It evaluates the tables
// and keys of the targets, then the values, and assigns from the right.
type assignment struct {
	places  list  // the tables and keys
	late    []int // indexes in places to read again after the values; see readLate
	values  list
	targets []target
}

// target is a variable, or a table and a key.
type target struct {
	set   setter // nil for a table
	place int    // index of the table in assignment.places; the key follows
	at    *site
}

func (a *assignment) run(f *frame) signal {
	t := f.t
	places, _ := a.places.push(f)
	values, n := a.values.push(f)
	for _, i := range a.late {
		t.stack[places+i] = a.places.fixed[i].get(f)
	}
	for i := len(a.targets) - 1; i >= 0; i-- {
		v := nth(t.stack[values:values+n], i)
		if to := &a.targets[i]; to.set != nil {
			to.set(f, v)
		} else {
			f.setIndex(t.stack[places+to.place], t.stack[places+to.place+1], v, to.at)
		}
	}
	t.top = places
	return next
}
