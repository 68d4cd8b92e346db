package lua

import "strings"

// Most scripts are short, and all that they make is garbage when they end. Allocating and collecting it costs
// more than interpreting them. So the host may have the next run use the same objects again.
//
// That is safe if nothing can reach them any more. These are all the places that outlive a run:
//
//   - Tables and variables that were there before. State.Immutable shows that the run can write to none.
//   - Stacks, frames and coroutines. Run clears or ends them.
//   - The inline caches of functions. They remember no string that is marked transient.
//   - Native functions. They keep no Value after the run.
//   - The host's own: arguments and results, which it lets go before it calls Recycle.
//
// The bytes of strings are used again too. So a Go string that comes from a Value, or any part of it, is valid only
// until Recycle. Whoever keeps one has to clone it. Assigning to a map keeps the key, even if it was there already.

// maxRecycled is how many bytes the pools may hold, and how many a run may allocate while it uses them. Dead
// objects in a pool keep alive what they point to, so a run that goes beyond this gives the pools up.
const maxRecycled = 1 << 20

// recycler allocates the values of a State: from its pools while it is active, else from Go's heap.
type recycler struct {
	active     bool
	usedBefore int // State.used at the start of the run
	bytes      int // total size of the pools

	strings   pool[object]
	tables    pool[Table]
	functions pool[Function]
	cells     pool[cell]
	arrays    slicePool[Value]
	nodes     slicePool[node]
	captures  slicePool[*cell]
	text      textArena
}

// Immutable reports whether scripts can change nothing that the globals or roots lead to: all those tables are
// read-only, and no function assigns to its upvalues. That stays so, unless the host changes them or offers a way
// to set the environment of a function.
func (st *State) Immutable(roots ...Value) bool { return !st.walk(roots).mutable }

// BeginRecycling makes all values temporary that st creates until Recycle. The host may call it only if the
// function that it then runs is Immutable.
func (st *State) BeginRecycling() {
	r := &st.recycler
	r.active, r.usedBefore = true, st.used
	if r.text == nil {
		r.text = make(textArena, 0, textBytes)
	}
}

// Recycle invalidates all values, and their texts, that st has created since BeginRecycling, if that was called.
// The host must have removed those that it put into the globals.
func (st *State) Recycle() {
	r := &st.recycler
	r.text.reset()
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
		*r = recycler{text: r.text} // the text arena has no pointers, so it can stay
	}
}

// string wraps s in a Value without copying it.
func (r *recycler) string(s string) Value {
	o := r.strings.get(r, stringBytes)
	o.kind, o.transient, o.s = KindString, r.active, s
	return Value{o: o}
}

// fits reports whether recycling is active and r.text has space for n more bytes.
func (r *recycler) fits(n int) bool { return r.active && n <= cap(r.text)-len(r.text) }

// copy makes a string of a copy of b.
func (r *recycler) copy(b []byte) Value {
	if !r.fits(len(b)) {
		return r.string(string(b))
	}
	from := len(r.text)
	r.text = append(r.text, b...)
	return r.string(r.text.since(from))
}

// clone makes a string of a copy of s.
func (r *recycler) clone(s string) Value {
	if !r.fits(len(s)) {
		return r.string(strings.Clone(s))
	}
	from := len(r.text)
	r.text = append(r.text, s...)
	return r.string(r.text.since(from))
}

// join makes a string of strings and numbers, which take about size bytes.
func (r *recycler) join(parts []Value, size int) Value {
	if r.fits(size + len(parts)*maxNumberText) {
		text := r.text
		for _, v := range parts {
			text = v.AppendText(text)
		}
		from := len(r.text)
		r.text = text
		return r.string(text.since(from))
	}
	var b strings.Builder
	b.Grow(size)
	var number [maxNumberText]byte
	for _, v := range parts {
		if v.IsNumber() {
			b.Write(v.AppendText(number[:0]))
		} else {
			b.WriteString(v.o.s)
		}
	}
	return r.string(b.String())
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
