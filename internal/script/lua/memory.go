package lua

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"
)

// errMemory is what C Lua says when it is out of memory.
const errMemory = "not enough memory"

// ErrNoSpareMemory is the Refusal of a run that needs more than State.Available.
var ErrNoSpareMemory = errors.New(errMemory + " (the server has no more to spare)")

// The refusals at limits that no setting changes.
var (
	errLongString     = errors.New(errMemory + " (a string is limited to 2 GiB)")
	errManyCoroutines = errors.New(errMemory + " (too many coroutines)")
)

// refuse raises the error of a run that cannot have the memory it asks for.
func (st *State) refuse(why error) {
	st.Refusal = why
	st.current().Raise(String(why.Error()))
}

// Alloc charges n bytes to the memory limit, and raises an error if it is exceeded. Large allocations also cost ticks.
func (st *State) Alloc(n int) {
	st.used += n
	if n >= 256 {
		st.budget -= n >> 8
	}
	if st.used > st.quota.ceiling {
		st.makeRoom(n)
	}
}

// makeRoom is called when the last n bytes have taken st.used above the ceiling. It raises the ceiling, discounts
// garbage, or fails. See shared.go.
func (st *State) makeRoom(n int) {
	// While reservations are this small, there is no need to measure.
	if st.reserve(st.used, st.MemoryLimit/8, st.attainable(st.used-n, n)) {
		return
	}
	st.used -= n
	st.Collect()
	attainable := st.attainable(st.used, n)
	if attainable < withHeadroom(st.used+n) {
		st.refuse(ErrNoSpareMemory)
	}
	if !st.reserve(st.used+n, st.MemoryLimit, attainable) {
		st.refuse(st.limitError())
	}
	st.used += n
	st.check()
}

// attainable returns how far a run that has allocated used bytes, and now needs n more, may go before it has to ask the
// process again. It takes only half of what is available, because values need more memory than they are charged.
func (st *State) attainable(used, n int) int {
	if st.Available == nil {
		return math.MaxInt
	}
	return used + st.Available(2*(withHeadroom(used+n)-used))/2
}

// minGarbage is the minimum garbage, in bytes, that scripts must produce before sweep considers forcing a collection.
const minGarbage = 64 << 20

// sweep counts the bytes that a script has dropped. A process with a small heap lets it grow to
// many times its size before it collects garbage. So sweep forces a collection if the heap has
// grown by more than scripts need.
func (st *State) sweep(dropped int) {
	limit := max(st.MemoryLimit, minGarbage)
	if st.heap < 0 {
		st.heap = heapBytes(objectsMetric)
	}
	st.dropped += dropped
	if st.dropped < limit {
		return
	}
	st.dropped = 0
	if heapBytes(objectsMetric) <= 2*limit {
		return
	}
	runtime.GC()
	if heapBytes(objectsMetric) > st.heap+3*limit {
		// The script holds memory that was never accounted for. It must not catch this error and go on.
		st.Refusal = st.limitError()
		panic(&Error{Value: String(st.Refusal.Error()), fatal: true})
	}
}

// Used returns the bytes taken by the state's values: those reachable when last measured and all allocated since.
func (st *State) Used() int { return st.used }

// Settle measures what is reachable and returns its bytes. roots are the values that only
// the host holds. It is for the time between two scripts, and ends the lasting coroutines that are not reachable.
func (st *State) Settle(roots ...Value) int {
	st.used = st.measure(roots...)
	st.settled = st.used
	st.lasting.end(func(co *Coroutine) bool { return co.mark != st.round })
	return st.used
}

// Unsettled reports whether Settle is due. That is when scripts have allocated more than the last Settle found, and at
// least a megabyte, which amortizes its cost. It is also due if coroutines are running short.
func (st *State) Unsettled() bool {
	return st.settled < 0 || st.used-st.settled > max(st.settled, 1<<20) || st.lasting.crowded()
}

// Collect stops counting what the running script can no longer reach.
func (st *State) Collect() {
	st.recycler.abandon() // the pools would keep uncounted garbage alive
	before := st.used
	st.used, st.settled = st.measure(), -1
	st.Charge(st.used >> 8)
	if st.MemoryLimit > 0 {
		st.sweep(before - st.used)
	}
}

// limitError is the error of a script that has reached MemoryLimit.
func (st *State) limitError() error {
	return MemoryError(cmp.Or(st.LimitName, "the limit"), st.MemoryLimit)
}

// MemoryError says that a script needs more than the named limit, in bytes, allows.
func MemoryError(name string, limit int) error {
	return fmt.Errorf("%s (%s is %d bytes)", errMemory, name, limit)
}

// maxString is the longest string that a script may make, in bytes.
const maxString = 1 << 31

// AllocString charges a string of n bytes to the memory limit. It raises an error if the string is too long.
func (t *Thread) AllocString(n int) {
	if n > maxString {
		t.State.refuse(errLongString)
	}
	t.State.Alloc(stringBytes + n)
}

// NewFunction makes a native function that counts against the memory limit. So do the values that fn has captured, for
// as long as the function is reachable.
func (t *Thread) NewFunction(fn Native, captured ...Value) Value {
	t.State.Alloc(2 * functionBytes)
	r := &t.State.recycler
	f := r.functions.get(r, functionBytes)
	f.init(nil, nil)
	f.native, f.statement = fn, fn
	if len(captured) > 0 {
		f.up = r.captures.get(r, len(captured), pointerBytes)
	}
	for i, v := range captured {
		f.up[i] = r.cell(v)
	}
	return Value{o: &f.self}
}

// NewString makes a string that counts against the memory limit.
func (t *Thread) NewString(s string) Value {
	t.AllocString(len(s))
	return t.State.recycler.string(s)
}

// CloneString makes a string from a copy of s, so that a substring does not keep its parent alive. It counts against
// the memory limit.
func (st *State) CloneString(s string) Value {
	st.current().AllocString(len(s))
	return st.recycler.clone(s)
}

// CopyString makes a string from a copy of b. It counts against the memory limit.
func (st *State) CopyString(b []byte) Value {
	st.current().AllocString(len(b))
	return st.recycler.copy(b)
}

// NewList makes a table with a copy of each item as a string. It is not charged to the memory limit.
func (st *State) NewList(items [][]byte) Value {
	tb := st.recycler.table(len(items), 0)
	for i, item := range items {
		tb.array[i] = st.recycler.copy(item)
	}
	return tb.Value()
}

// scratchBytes is the capacity of Scratch.
const scratchBytes = 16 << 10

// Scratch returns an empty buffer for building a short string. It is not charged to the memory limit. The caller may
// use it until it returns or calls into Lua.
func (st *State) Scratch() []byte {
	if st.scratch == nil {
		st.scratch = make([]byte, 0, scratchBytes)
	}
	return st.scratch
}

// NewTable makes a table that counts against the memory limit.
func (t *Thread) NewTable(array, hash int) *Table {
	t.State.Alloc(tableBytes + array*valueBytes + hash*nodeBytes)
	return t.State.recycler.table(array, hash)
}

// CloneTable makes a shallow copy of tb with the same layout. It counts against the memory limit.
func (t *Thread) CloneTable(tb *Table) *Table {
	c := t.NewTable(len(tb.array), len(tb.nodes))
	copy(c.array, tb.array)
	copy(c.nodes, tb.nodes)
	c.lastFree = tb.lastFree
	return c
}

// NewUserdata makes an empty userdata that counts against the memory limit. Its metatable may be nil.
func (t *Thread) NewUserdata(meta *Table) Value {
	t.State.Alloc(stringBytes)
	return Value{o: &object{kind: KindUserdata, table: meta}}
}
