package lua

import "strings"

// Most scripts are short, and all that they make is garbage when they end. Allocating and collecting it costs
// more than interpreting them. So the host may have the next run use the same objects again.
//
// That is safe if nothing can reach them any more. These are all the places that outlive a run:
//
//   - Tables and variables that were there before. State.Immutable shows that the run can write to none.
//   - Stacks, frames and coroutines. Run clears or ends them.
//   - Compiled code. Its inline caches remember no string that is marked transient.
//   - Native functions. They must not keep a Value after the run; the bytes of strings they may keep.
//   - The host's own: arguments and results, which it lets go before it calls Recycle.
//
// The bytes of a string are never reused, because Go expects strings not to change.

const (
	// maxRecycled is how many bytes the pools may hold, and how many a run may allocate while it uses them. Dead
	// objects in a pool keep alive what they point to, so a run that goes beyond this gives the pools up.
	maxRecycled = 1 << 20
	// Strings of up to maxPacked bytes lie side by side in blocks of textBlock bytes.
	maxPacked, textBlock = 1 << 10, 8 << 10
)

// recycler allocates the values of a State: from its pools while it is active, else from Go's heap.
type recycler struct {
	active     bool
	usedBefore int // State.used at the start of the run
	bytes      int // in the pools

	strings   pool[object]
	tables    pool[Table]
	functions pool[Function]
	cells     pool[cell]
	arrays    slicePool[Value]
	nodes     slicePool[node]
	captures  slicePool[*cell]
	text      strings.Builder // the present block
}

// Immutable reports whether scripts can change nothing that the globals or roots lead to: all those tables are
// read-only, and no function assigns to its upvalues. That stays so, unless the host changes them or offers a way
// to set the environment of a function.
func (st *State) Immutable(roots ...Value) bool { return !st.walk(roots).mutable }

// BeginRecycling makes all values temporary that st creates until Recycle. The host may call it only if the
// function that it then runs is Immutable.
func (st *State) BeginRecycling() { st.recycler.active, st.recycler.usedBefore = true, st.used }

// Recycle invalidates all values that st has created since BeginRecycling, if that was called. The host must have
// removed those that it put into the globals.
func (st *State) Recycle() {
	r := &st.recycler
	if !r.active {
		return
	}
	r.active, st.used = false, r.usedBefore
	r.strings.reset()
	r.tables.reset()
	r.functions.reset()
	r.cells.reset()
	r.arrays.reset()
	r.nodes.reset()
	r.captures.reset()
}

// admit reports whether the pools may grow by so many bytes. If not, it gives them up.
func (r *recycler) admit(bytes int) bool {
	r.bytes += bytes
	if r.bytes > maxRecycled {
		r.abandon()
	}
	return r.active
}

// abandon leaves the objects of the run, and those in the pools, to Go's collector.
func (r *recycler) abandon() {
	if r.active {
		*r = recycler{}
	}
}

// string makes a string of s itself.
func (r *recycler) string(s string) Value {
	o := r.strings.get(r, stringBytes)
	o.kind, o.transient, o.s = KindString, r.active, s
	return Value{o: o}
}

// packs reports whether a string of n bytes goes into r.text, and makes room for it there. Outside of a recycled run
// none does, because a string that stays would keep its whole block.
func (r *recycler) packs(n int) bool {
	if !r.active || n > maxPacked {
		return false
	}
	if r.text.Cap()-r.text.Len() < n {
		r.text.Reset()
		r.text.Grow(textBlock)
	}
	return true
}

// copy makes a string of a copy of b.
func (r *recycler) copy(b []byte) Value {
	if !r.packs(len(b)) {
		return r.string(string(b))
	}
	from := r.text.Len()
	r.text.Write(b)
	return r.string(r.text.String()[from:])
}

// clone makes a string of a copy of s.
func (r *recycler) clone(s string) Value {
	if !r.packs(len(s)) {
		return r.string(strings.Clone(s))
	}
	from := r.text.Len()
	r.text.WriteString(s)
	return r.string(r.text.String()[from:])
}

func (r *recycler) table(array, hash int) *Table {
	t := r.tables.get(r, tableBytes)
	t.init(r, array, hash)
	return t
}

func (r *recycler) cell(v Value) *cell {
	c := r.cells.get(r, cellBytes)
	c.v = v
	return c
}
