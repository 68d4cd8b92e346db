package stdlib

import (
	"math/bits"
	"slices"

	"sigrun/internal/script/lua"
)

// builder makes the tables and keys of a decoded document.
//
// A table must end up as if its entries had been set one by one, because pairs shows the
// layout. That takes a rehash at each power of two. But documents repeat themselves: so a
// small table with the same keys as an earlier one starts as a copy of that one.
type builder struct {
	t    *lua.Thread
	seen *seen // nil for a document that is too short to repeat itself
}

// seen caches the keys and the table layouts that a builder has met in its document.
type seen struct {
	keys   [128]lua.Value // short keys, indexed by a hash of their text
	shapes [32]shape      // earlier tables, indexed by a hash of their keys
}

// shortDocument is the size in bytes up to which a document is decoded without caching keys and table layouts.
const shortDocument = 512

// newBuilder returns a builder for a document of so many bytes.
func newBuilder(t *lua.Thread, size int) builder {
	if size <= shortDocument {
		return builder{t: t}
	}
	return builder{t, &seen{}}
}

// shape is a finished table with its keys in the order of the document.
type shape struct {
	keys  []lua.Value
	table *lua.Table
}

// maxPending is how many keys and values of a table wait on the stack before it is made.
// A nil value ends the wait too, because it changes where later entries go.
const maxPending = 64

// draft is a table under construction. Its first entries are buffered on the Lua stack.
type draft struct {
	at    int        // stack index of the buffered entries, or of the table
	n     int        // number of keys and values added so far
	table *lua.Table // nil while the entries are still buffered
}

// cheapHash is a hash that is cheap rather than good: a collision only costs a cache miss.
func cheapHash(s string) uint {
	if s == "" {
		return 0
	}
	return ((uint(len(s))*31+uint(s[0]))*31+uint(s[len(s)/2]))*31 + uint(s[len(s)-1])
}

// key makes a string of s, which may be a part of the document.
func (b *builder) key(s string) lua.Value {
	if b.seen == nil || len(s) > largeString {
		return b.t.State.CloneString(s)
	}
	k := &b.seen.keys[cheapHash(s)%uint(len(b.seen.keys))]
	if k.IsNil() || k.Str() != s {
		*k = b.t.State.CloneString(s)
	}
	return *k
}

func (b *builder) keep(d *draft, v lua.Value) {
	at := b.t.Keep(v)
	if d.n == 0 {
		d.at = at
	}
	d.n++
}

// append adds an element to an array.
func (b *builder) append(d *draft, v lua.Value) {
	if d.table == nil && (d.n == maxPending || v.IsNil()) {
		d.table = b.array(d).Table()
		d.at = b.t.Keep(d.table.Value())
	}
	if d.table != nil {
		d.n++
		b.t.State.Alloc(d.table.SetInt(d.n, v))
	} else {
		b.keep(d, v)
	}
}

// array ends an array.
func (b *builder) array(d *draft) lua.Value {
	if d.n == 0 && d.table == nil {
		return b.t.NewTable(0, 0).Value()
	}
	if d.table == nil {
		d.table = b.t.NewTable(1<<bits.Len(uint(d.n-1)), 0)
		for i, v := range b.t.Kept(d.at) {
			d.table.SetInt(i+1, v)
		}
	}
	b.t.Drop(d.at)
	return d.table.Value()
}

// set adds an entry to an object. k is neither nil nor NaN.
func (b *builder) set(d *draft, k, v lua.Value) {
	switch {
	case d.table != nil:
	case b.seen == nil:
		d.table = b.t.NewTable(0, 0)
		d.at = b.t.Keep(d.table.Value())
	case d.n == maxPending || v.IsNil():
		d.table = b.t.CloneTable(b.object(d).Table()) // the original may serve as a shape
		d.at = b.t.Keep(d.table.Value())
	}
	if d.table != nil {
		b.t.State.Alloc(d.table.Set(k, v))
	} else {
		b.keep(d, k)
		b.keep(d, v)
	}
}

// object ends an object.
func (b *builder) object(d *draft) lua.Value {
	if d.n == 0 && d.table == nil {
		return b.t.NewTable(0, 0).Value()
	}
	if d.table == nil {
		d.table = b.record(b.t.Kept(d.at))
	}
	b.t.Drop(d.at)
	return d.table.Value()
}

// record makes a table of entries, which are keys and values in turn.
func (b *builder) record(entries []lua.Value) *lua.Table {
	n := len(entries) / 2
	s := &b.seen.shapes[(cheapHash(entries[0].Str())+uint(n))%uint(len(b.seen.shapes))]
	same := len(s.keys) == n
	for i := 0; same && i < n; i++ {
		same = s.keys[i].IsString() && lua.RawEqual(s.keys[i], entries[2*i])
	}
	if same {
		return b.fill(b.t.CloneTable(s.table), entries)
	}
	s.keys = slices.Grow(s.keys[:0], n)
	for i := range n {
		s.keys = append(s.keys, entries[2*i])
	}
	s.table = b.fill(b.t.NewTable(0, 0), entries)
	return s.table
}

func (b *builder) fill(tb *lua.Table, entries []lua.Value) *lua.Table {
	grown := 0
	for i := 0; i < len(entries); i += 2 {
		grown += tb.Set(entries[i], entries[i+1])
	}
	b.t.State.Alloc(grown)
	return tb
}
