package lua

import (
	"slices"

	"sigrun/internal/script/lua/syntax"
)

// measure returns the bytes that are reachable from the State or from roots.
func (st *State) measure(roots ...Value) int { return st.walk(roots).bytes }

// walk visits all that is reachable from the State or from roots.
func (st *State) walk(roots []Value) *meter {
	st.round++
	m := &meter{round: st.round}
	for _, v := range roots {
		m.value(v)
	}
	m.table(st.globals)
	m.table(st.env)
	m.table(st.StringMeta)
	m.thread(st.main)
	for _, c := range st.coroutines {
		m.coroutine(c)
	}
	for c := st.running; c != nil; c = c.parent { // running coroutines may be from an earlier run
		m.coroutine(c)
	}
	for {
		switch {
		case len(m.todo) > 0:
			m.contents(pop(&m.todo))
		case len(m.todoFuncs) > 0:
			for _, c := range pop(&m.todoFuncs).up {
				m.cell(c)
			}
		case len(m.todoCos) > 0:
			m.thread(pop(&m.todoCos).t)
		default:
			return m
		}
	}
}

func pop[T any](list *[]T) T {
	last := len(*list) - 1
	v := (*list)[last]
	*list = (*list)[:last]
	return v
}

// meter adds up the memory of reachable values, without recursion.
type meter struct {
	round   uint32
	bytes   int
	mutable bool // a script could store a value in something that was visited

	todo      []*Table
	todoFuncs []*Function
	todoCos   []*Coroutine

	funcs map[*Function]struct{}
	cells map[*cell]struct{}
	strs  map[*object]struct{}
	codes map[*source]struct{}
}

// largeString is the length below which a string is counted at each place that holds it.
const largeString = 64

func (m *meter) table(t *Table) {
	if t == nil || t.mark == m.round {
		return
	}
	t.mark = m.round
	m.bytes += t.bytes()
	m.mutable = m.mutable || !t.readonly
	m.todo = append(m.todo, t)
}

func (m *meter) contents(t *Table) {
	m.table(t.meta)
	for _, v := range t.array {
		m.value(v)
	}
	for i := range t.nodes {
		if n := &t.nodes[i]; n.key.o != nil { // a removed key stays until its place is taken
			m.value(n.key)
			m.value(n.val)
		}
	}
}

func (m *meter) value(v Value) {
	switch v.Kind() {
	case KindString:
		m.str(v.o)
	case KindTable:
		m.table(v.o.table)
	case KindUserdata:
		if v != Null {
			m.bytes += stringBytes
			m.table(v.o.table)
		}
	case KindFunction:
		m.function(v.o.fn)
	case KindThread:
		m.coroutine(v.o.co)
	}
}

func (m *meter) coroutine(c *Coroutine) {
	if c.mark != m.round {
		c.mark = m.round
		m.bytes += coroutineBytes
		m.mutable = true
		m.value(c.fn)
		m.todoCos = append(m.todoCos, c)
	}
}

func (m *meter) str(o *object) {
	if len(o.s) >= largeString {
		if m.strs == nil {
			m.strs = map[*object]struct{}{}
		}
		if _, seen := m.strs[o]; seen {
			return
		}
		m.strs[o] = struct{}{}
	}
	m.bytes += stringBytes + len(o.s)
}

func (m *meter) function(fn *Function) {
	if fn == nil {
		return
	}
	if m.funcs == nil {
		m.funcs, m.cells = map[*Function]struct{}{}, map[*cell]struct{}{}
	}
	if _, seen := m.funcs[fn]; seen {
		return
	}
	m.funcs[fn] = struct{}{}
	m.bytes += functionBytes + pointerBytes*len(fn.up)
	m.mutable = m.mutable || fn.mutable()
	m.code(fn.proto)
	m.table(fn.env)
	m.todoFuncs = append(m.todoFuncs, fn)
}

// mutable reports whether a call of fn may store a value in what fn has captured.
func (fn *Function) mutable() bool {
	if fn.native != nil {
		return len(fn.up) > 0
	}
	return slices.ContainsFunc(fn.proto.ups, func(u syntax.Upvalue) bool { return u.Local.SetByClosure })
}

// code counts what a function was compiled to. The functions of a chunk share it.
func (m *meter) code(p *proto) {
	if p == nil || p.source.bytes == 0 {
		return
	}
	if m.codes == nil {
		m.codes = map[*source]struct{}{}
	}
	if _, seen := m.codes[p.source]; !seen {
		m.codes[p.source] = struct{}{}
		m.bytes += p.source.bytes
	}
}

func (m *meter) cell(c *cell) {
	if c == nil {
		return
	}
	if m.cells == nil {
		m.funcs, m.cells = map[*Function]struct{}{}, map[*cell]struct{}{}
	}
	if _, seen := m.cells[c]; !seen {
		m.cells[c] = struct{}{}
		m.bytes += cellBytes
		m.value(c.v)
	}
}

func (m *meter) thread(t *Thread) {
	m.bytes += cap(t.stack)*valueBytes + len(t.frames)*frameBytes + t.held
	m.value(t.one[0])
	m.value(t.pair[0])
	m.value(t.pair[1])
	for _, v := range t.stack { // including stale values above the top, which stay alive
		m.value(v)
	}
	for _, f := range t.frames {
		m.value(f.one[0])
		m.function(f.fn)
		for _, c := range f.cells {
			m.cell(c)
		}
		for _, v := range f.varargs {
			m.value(v)
		}
	}
}

const (
	pointerBytes   = 8
	cellBytes      = 32
	stringBytes    = 48
	functionBytes  = 128
	frameBytes     = 192
	coroutineBytes = 2048
)
