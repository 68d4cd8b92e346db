package jsondoc

import "iter"

// Cursor reads the items of a container in order. In an Object, names and values alternate.
type Cursor struct {
	container Value
	run       []byte // the unread items of the current leaf; empty if the next leaf has to be found
	next, end int    // index of the next item, and the total number of items
}

// Cursor returns a cursor that skips the first n items. For a scalar it is at its end.
func (v Value) Cursor(n int) Cursor { return Cursor{container: v, next: n, end: v.items()} }

// More reports whether Next may be called.
func (c *Cursor) More() bool { return c.next < c.end }

// Next returns the next item.
func (c *Cursor) Next() Value {
	if len(c.run) == 0 {
		c.run = c.container.itemsFrom(c.next)
	}
	n := itemSize(c.run)
	item := c.run[:n]
	c.run = c.run[n:]
	c.next++
	return Value{item, c.container.space}
}

// Elements yields the elements of an Array or the values of an Object. It yields nothing for a scalar.
func (v Value) Elements() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		for c := v.Cursor(0); c.More(); {
			if v.Kind() == Object {
				c.Next() // skip the name
			}
			if !yield(c.Next()) {
				return
			}
		}
	}
}

// Members yields the names and values of an Object. It yields nothing for other kinds.
func (v Value) Members() iter.Seq2[[]byte, Value] {
	return func(yield func([]byte, Value) bool) {
		for c := v.Cursor(0); v.Kind() == Object && c.More(); {
			name := c.Next().Bytes()
			if !yield(name, c.Next()) {
				return
			}
		}
	}
}
