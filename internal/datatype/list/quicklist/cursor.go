package quicklist

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// Cursor is the place of an element. It is valid until the list's next change.
type Cursor struct {
	chain chain
	r     offheap.Ref
	p     listpack.Pos // position in the node's listpack; unused for a plain node
}

// Valid reports whether there is an element at c.
func (c Cursor) Valid() bool { return c.r != 0 }

// Seek is the place of the element with an index from 0, or counted from the end
// if negative.
func (l List) Seek(index int) Cursor {
	count := l.Len()
	if index < 0 {
		index += count
	}
	if index < 0 || index >= count {
		return Cursor{}
	}
	r, index := l.chain.seeker().find(index)
	n := l.chain.node(r)
	if n.plain() {
		return Cursor{chain: l.chain, r: r}
	}
	return Cursor{l.chain, r, listpack.Seek(l.chain.read(n), index)}
}

// Get returns the element at c. It is valid until the list's next change, or the next read of any list or stream.
func (c Cursor) Get() listpack.Entry {
	n := c.chain.node(c.r)
	if n.plain() {
		return listpack.TextEntry(c.chain.read(n))
	}
	return listpack.Get(c.chain.read(n), c.p)
}

// Find is the place of the first element that m matches.
func (l List) Find(m *listpack.Matcher) Cursor {
	for r := l.chain.root.head; r != 0; r = l.chain.node(r).next() {
		n := l.chain.node(r)
		if n.plain() {
			if m.Match(listpack.TextEntry(l.chain.read(n))) {
				return Cursor{chain: l.chain, r: r}
			}
			continue
		}
		lp := l.chain.read(n)
		if p := listpack.FindMatch(lp, listpack.First(lp), m, 0); p != listpack.End {
			return Cursor{l.chain, r, p}
		}
	}
	return Cursor{}
}

// Reader goes through elements in one direction. It is valid until the list's next
// change, and must not be used again after anything else has read a list or stream.
type Reader struct {
	chain chain
	r     offheap.Ref  // the node; 0 after the last, and for a bare listpack
	lp    []byte       // the current listpack; nil for a plain node that is still to be read
	p     listpack.Pos // the next element
	back  bool
}

// Read returns a Reader that begins at an index, as Seek takes it, and goes on
// towards the end, or backwards.
func (l List) Read(index int, back bool) Reader {
	c := l.Seek(index)
	d := Reader{chain: l.chain, r: c.r, p: c.p, back: back}
	if c.r != 0 && !l.chain.node(c.r).plain() {
		d.lp = l.chain.read(l.chain.node(c.r))
	}
	return d
}

// ReadPack returns a Reader over a standalone listpack, starting at index.
func ReadPack(lp []byte, index int, back bool) Reader {
	return Reader{lp: lp, p: listpack.Seek(lp, index), back: back}
}

// NextKept is like Next, but the element stays valid until the list's next change.
func (d *Reader) NextKept() (e listpack.Entry, ok bool) {
	e, ok = d.Next()
	if d.r != 0 && d.chain.node(d.r).compressed() {
		e = e.Clone()
	}
	return e, ok
}

// Next returns the next element, which is valid until the next call. ok is false behind the last.
func (d *Reader) Next() (e listpack.Entry, ok bool) {
	for {
		if d.lp != nil && d.p != listpack.End {
			if d.back {
				e = listpack.Get(d.lp, d.p)
				d.p = listpack.Prev(d.lp, d.p)
			} else {
				e, d.p = listpack.GetNext(d.lp, d.p)
			}
			return e, true
		}
		if d.r == 0 {
			return e, false
		}
		n := d.chain.node(d.r)
		if d.lp == nil {
			d.lp, d.p = []byte{}, listpack.End // the plain node is used up
			return listpack.TextEntry(d.chain.read(n)), true
		}
		d.enter(d.step(n))
	}
}

// Pack returns the current listpack and the position of the next element, so that the
// caller can loop over it and then call Skip. It returns nil if Next will not read from
// this listpack.
func (d *Reader) Pack() (lp []byte, p listpack.Pos) {
	if d.lp == nil || d.p == listpack.End {
		return nil, listpack.End
	}
	return d.lp, d.p
}

// Skip makes p the position of the next element.
func (d *Reader) Skip(p listpack.Pos) { d.p = p }

// step is the node that comes after n.
func (d *Reader) step(n *node) offheap.Ref {
	if d.back {
		return n.prev()
	}
	return n.next()
}

// enter moves d to the first element of node r in its direction.
func (d *Reader) enter(r offheap.Ref) {
	d.r, d.lp = r, nil
	if r == 0 {
		return
	}
	n := d.chain.node(r)
	if n.plain() {
		return
	}
	d.lp = d.chain.read(n)
	if d.back {
		d.p = listpack.Last(d.lp)
	} else {
		d.p = listpack.First(d.lp)
	}
}
