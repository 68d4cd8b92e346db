package quicklist

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// Insert puts b before the element at c, or after it. It must not point into the list.
func (c Cursor) Insert(b []byte, after bool) {
	defer c.chain.endEdit(c.chain.beginEdit(c.r))
	c.insert(b, after)
}

func (c Cursor) insert(b []byte, after bool) {
	c.chain.seeker().dropIndex()
	c.chain.root.count++
	n := c.chain.node(c.r)
	var lp []byte
	atEdge := true // b goes before or after all elements of the node
	if !n.plain() {
		lp = c.chain.read(n)
		atEdge = after && listpack.Next(lp, c.p) == listpack.End || !after && c.p == listpack.HeaderSize
	}
	switch {
	case isLarge(len(b), c.chain.fill()):
		c.chain.root.count-- // insertPlain counts the element itself
		c.insertLarge(b, after, atEdge)
	case c.chain.takes(n, len(b)):
		p := c.p
		if after {
			p = listpack.Next(lp, p)
		}
		c.chain.edit(c.r).insert(p, listpack.ItemOf(b))
	case atEdge:
		c.insertBeside(b, after)
	default:
		c.insertSplit(b, after)
	}
}

// insertLarge makes b a node of its own beside c.
func (c Cursor) insertLarge(b []byte, after, atEdge bool) {
	switch {
	case atEdge && after:
		c.chain.insertPlain(c.r, b)
	case atEdge:
		c.chain.insertPlain(c.chain.node(c.r).prev(), b)
	default:
		c.halve(after)
		c.chain.insertPlain(c.r, b)
	}
}

// halve splits the node of c before the element at c, or after it.
func (c Cursor) halve(after bool) (tail offheap.Ref) {
	p := c.p
	if after {
		p = listpack.Next(c.chain.read(c.chain.node(c.r)), p)
	}
	tail = c.chain.edit(c.r).split(p)
	c.chain.link(c.r, tail)
	return tail
}

// insertBeside inserts b at the edge of c's full node: into the neighbouring node if it fits, and otherwise into a new
// node between the two.
func (c Cursor) insertBeside(b []byte, after bool) {
	n, it := c.chain.node(c.r), listpack.ItemOf(b)
	next, prev := n.next(), n.prev()
	switch {
	case after && c.chain.takes(c.chain.nodeOrNil(next), len(b)):
		c.chain.edit(next).prepend(it)
	case after:
		c.chain.link(c.r, c.chain.newPack(it))
	case c.chain.takes(c.chain.nodeOrNil(prev), len(b)):
		c.chain.edit(prev).insert(listpack.End, it)
	default:
		c.chain.link(prev, c.chain.newPack(it))
	}
}

// insertSplit splits the node of c, which is full, and puts b on the edge of the
// half that c is not in.
func (c Cursor) insertSplit(b []byte, after bool) {
	tail, it := c.halve(after), listpack.ItemOf(b)
	if after {
		c.chain.edit(tail).prepend(it)
		c.chain.mergeAround(c.r)
		return
	}
	c.chain.edit(c.r).insert(listpack.End, it)
	c.chain.mergeAround(tail)
}

// Replace puts b in the place of the element at c. It must not point into the list.
func (c Cursor) Replace(b []byte) {
	defer c.chain.endEdit(c.chain.beginEdit(c.r))
	n, large := c.chain.node(c.r), isLarge(len(b), c.chain.fill())
	switch {
	case n.plain() && large:
		c.chain.replacePlain(c.r, b)
	case n.plain():
		c.insert(b, true)
		c.chain.remove(c.r)
	case large:
		c.replaceByLarge(b)
	default:
		c.chain.edit(c.r).exchange(c.p, listpack.ItemOf(b))
	}
}

// replaceByLarge puts b as a node of its own in the place of an element of a
// listpack, which is split for it.
func (c Cursor) replaceByLarge(b []byte) {
	c.chain.seeker().dropIndex()
	if lp := c.chain.read(c.chain.node(c.r)); listpack.Next(lp, c.p) != listpack.End {
		c.halve(true)
	}
	r := c.chain.insertPlain(c.r, b)
	n := c.chain.node(c.r)
	if n.count() == 1 {
		c.chain.remove(c.r)
		return
	}
	c.chain.edit(c.r).cut(c.p, 1)
	c.chain.root.count--
	c.chain.mergeAround(r)
}
