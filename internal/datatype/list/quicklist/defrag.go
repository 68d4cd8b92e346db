package quicklist

import (
	"cmp"
	"slices"

	"sigrun/internal/sys/offheap"
)

// Defrag lets m move the blocks of l, except for its root, starting at the node of element i, until m's budget is
// spent. It returns the element to resume from, or 0 at the end, and handles at least one node. The list must not be
// frozen.
func Defrag(m *offheap.Mover, l List, i int) (next int) {
	if i >= l.Len() {
		return 0
	}
	t := l.chain.root
	r := t.head
	if i > 0 {
		var rest int
		r, rest = l.chain.seeker().lookUp(i)
		i -= rest
	}
	if t.index != 0 {
		t.index = m.Move(t.index, offheap.Values)
	}
	for {
		to := m.Move(r, offheap.Values)
		if to != r {
			relink(l.chain, to, i)
			l.chain.moveHand(r, to)
		}
		n := l.chain.node(to)
		n.setBlock(m.Move(n.block(), offheap.Values))
		r, i = n.next(), i+n.count()
		if r == 0 || m.Spent() {
			return i % l.Len()
		}
	}
}

// relink updates the references to the node that begins with element i and has moved to r.
func relink(c chain, r offheap.Ref, i int) {
	n := c.node(r)
	if n.prev() != 0 {
		c.node(n.prev()).setNext(r)
	} else {
		c.root.head = r
	}
	if n.next() != 0 {
		c.node(n.next()).setPrev(r)
	} else {
		c.root.tail = r
	}
	if x := c.seeker().index(); x != nil {
		byPosition := func(m mark, at int64) int { return cmp.Compare(m.at, at) }
		if j, ok := slices.BinarySearchFunc(x.marks(), x.base+int64(i), byPosition); ok {
			x.marks()[j].node = r
		}
	}
}
