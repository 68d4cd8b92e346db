package lua

import "runtime"

// errMemory is what C Lua says when it is out of memory.
const errMemory = "not enough memory"

// Alloc counts bytes that the script is about to take, and raises an error if they are too many. Long work costs ticks, too.
func (st *State) Alloc(n int) {
	st.used += n
	if n >= 256 {
		st.budget -= n >> 8
	}
	if st.used > st.MemoryLimit && st.MemoryLimit > 0 {
		st.squeeze(n)
	}
}

// squeeze finds out what is still reachable. It leaves an eighth of the limit free or fails, so that it is not called again at
// once.
func (st *State) squeeze(n int) {
	before := st.used
	st.used = st.Measure() + n
	st.collect(before - st.used)
	if st.used > st.MemoryLimit-st.MemoryLimit/8 {
		st.used -= n
		st.current().Raise(String(errMemory))
	}
	st.check()
}

// litter is how many bytes scripts may drop, if not their limit, before somebody looks after them.
const litter = 64 << 20

// collect takes the bytes that a script has dropped. A process with a small heap lets it grow to many times its size before it
// collects garbage; so that is asked for if the heap has become larger than scripts make it.
func (st *State) collect(dropped int) {
	limit := max(st.MemoryLimit, litter)
	if st.heap < 0 {
		st.heap = heapBytes(objectsMetric)
	}
	if st.dropped += dropped; st.dropped < limit {
		return
	}
	st.dropped = 0
	if heapBytes(objectsMetric) <= 2*limit {
		return
	}
	if runtime.GC(); heapBytes(objectsMetric) > st.heap+3*limit {
		// The script holds what nobody has counted. It must not catch this and go on.
		panic(&Error{Value: String(errMemory), fatal: true})
	}
}

// Used returns the bytes taken by the state's values: those reachable when last measured and all allocated since.
func (st *State) Used() int { return st.used }

// Settle measures what is reachable now. It is for the time between two scripts.
func (st *State) Settle() int {
	st.used = st.Measure()
	return st.used
}

// Measure walks all that is reachable and returns its bytes.
func (st *State) Measure() int {
	st.round++
	m := meter{round: st.round}
	m.table(st.globals)
	m.table(st.StringMeta)
	m.thread(st.main)
	for _, c := range st.coroutines {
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
			return m.bytes
		}
	}
}

func pop[T any](list *[]T) T {
	last := len(*list) - 1
	v := (*list)[last]
	*list = (*list)[:last]
	return v
}

// meter walks values without recursion.
type meter struct {
	round uint32
	bytes int

	todo      []*Table
	todoFuncs []*Function
	todoCos   []*Coroutine

	funcs map[*Function]struct{}
	cells map[*cell]struct{}
	strs  map[*object]struct{}
	codes map[*proto]struct{}
}

const (
	largeString = 64  // below it a string is counted at each place that holds it
	codeBytes   = 112 // for each byte of source, at the worst
)

func (m *meter) table(t *Table) {
	if t == nil || t.mark == m.round {
		return
	}
	t.mark = m.round
	m.bytes += t.bytes()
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
	m.bytes += functionBytes + 8*len(fn.up)
	m.code(fn.proto)
	m.todoFuncs = append(m.todoFuncs, fn)
}

// code counts what a function was compiled to. Functions that were made in the same place share it.
func (m *meter) code(p *proto) {
	if p == nil {
		return
	}
	if m.codes == nil {
		m.codes = map[*proto]struct{}{}
	}
	if _, seen := m.codes[p]; !seen {
		m.codes[p] = struct{}{}
		m.bytes += 512 + CodeBytes(p.size)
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
		m.bytes += 32
		m.value(c.v)
	}
}

func (m *meter) thread(t *Thread) {
	m.bytes += len(t.stack)*valueBytes + len(t.frames)*frameBytes + t.held
	m.value(t.one[0])
	m.value(t.pair[0])
	m.value(t.pair[1])
	for _, v := range t.stack { // above the top, too: it stays until it is overwritten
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
	stringBytes    = 48
	functionBytes  = 128
	frameBytes     = 192
	coroutineBytes = 2048
)

// maxString is the longest string that a script may make, in bytes.
const maxString = 1 << 31

// AllocString is Alloc for a string of n bytes.
func (t *Thread) AllocString(n int) {
	if n > maxString {
		t.Raise(String(errMemory))
	}
	t.Alloc(stringBytes + n)
}

// NewFunction makes a native function that counts; see NewNative.
func (t *Thread) NewFunction(fn Native, captured ...Value) Value {
	t.Alloc(2 * functionBytes)
	return NewNative(fn, captured...)
}

// NewString makes a string that counts.
func (t *Thread) NewString(s string) Value {
	t.AllocString(len(s))
	return Value{o: &object{kind: KindString, s: s}}
}

// NewTable makes a table that counts.
func (t *Thread) NewTable(array, hash int) *Table {
	t.Alloc(tableBytes + array*valueBytes + hash*nodeBytes)
	return NewTable(array, hash)
}
