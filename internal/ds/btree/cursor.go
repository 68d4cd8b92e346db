package btree

import "sigrun/internal/sys/offheap"

// Cursor reads elements in order. Any change to the tree invalidates it.
type Cursor struct {
	p      place
	height int
	ended  bool
}

// Seek puts c on the element of the given rank, or behind the last one if there
// is no such rank.
func (c *Cursor) Seek(h *offheap.Heap, t *Tree, rank int) {
	c.height = t.height()
	c.ended = rank < 0 || rank >= t.Len()
	if !c.ended {
		t.findRank(h, rank, &c.p)
	}
}

// Ended reports whether c has passed either end of the tree.
func (c *Cursor) Ended() bool { return c.ended }

// Peek returns the key and the record of the element that c is on. There must be one.
func (c *Cursor) Peek() (key uint64, r offheap.Ref) { return c.p.leaf.key(c.p.i), c.p.leaf.ref(c.p.i) }

// Forward fills dst with records in ascending order, starting at c, and advances c past them. It returns their number,
// which is less than len(dst) only at the end of the tree.
func (c *Cursor) Forward(h *offheap.Heap, dst []offheap.Ref) (n int) {
	for n < len(dst) && !c.ended {
		k := min(len(dst)-n, c.p.leaf.n()-c.p.i)
		for j := range k {
			dst[n+j] = c.p.leaf.ref(c.p.i + j)
		}
		n += k
		c.p.i += k
		if c.p.i == c.p.leaf.n() {
			c.stepLeaf(h, 1)
		}
	}
	return n
}

// Backward fills dst with records in descending order, starting at c, and moves c past them. It returns their number.
func (c *Cursor) Backward(h *offheap.Heap, dst []offheap.Ref) (n int) {
	for n < len(dst) && !c.ended {
		k := min(len(dst)-n, c.p.i+1)
		for j := range k {
			dst[n+j] = c.p.leaf.ref(c.p.i - j)
		}
		n += k
		c.p.i -= k
		if c.p.i < 0 {
			c.stepLeaf(h, -1)
		}
	}
	return n
}

// stepLeaf goes to the next leaf, or with d = -1 to the one before.
func (c *Cursor) stepLeaf(h *offheap.Heap, d int) {
	level := c.height - 1
	for ; level >= 0; level-- {
		s := &c.p.path[level]
		s.i += d
		if s.i >= 0 && s.i < s.n.n() {
			break
		}
	}
	if level < 0 {
		c.ended = true
		return
	}
	r := c.p.path[level].n.child(c.p.path[level].i)
	for level++; level < c.height; level++ {
		n := innerAt(h, r)
		i := 0
		if d < 0 {
			i = n.n() - 1
		}
		c.p.path[level] = step{n, i}
		r = n.child(i)
	}
	c.p.ref, c.p.leaf, c.p.i = r, leafAt(h, r), 0
	if d < 0 {
		c.p.i = c.p.leaf.n() - 1
	}
}
