package quicklist

import "sigrun/internal/sys/offheap"

// mergeAround merges the nodes around r as far as they fit: the two before it, the
// two behind it, then r with what is left of both.
func (c chain) mergeAround(r offheap.Ref) {
	c.mergePair(c.before(c.before(r)))
	if next := c.node(r).next(); next != 0 {
		c.mergePair(next)
	}
	if prev := c.before(r); c.mergePair(prev) {
		r = prev
	}
	c.mergePair(r)
}

// before is the node before r, 0 for the first and for none.
func (c chain) before(r offheap.Ref) offheap.Ref {
	if r == 0 {
		return 0
	}
	return c.node(r).prev()
}

// mergePair merges node r, if there is one, with the one behind it if both fit in
// one.
func (c chain) mergePair(r offheap.Ref) bool {
	n := c.maybe(r)
	if n == nil || !c.mergeable(n, c.maybe(n.next())) {
		return false
	}
	c.edit(r).join()
	return true
}

// mergeable reports whether nodes a and b, if there are both, fit in one.
func (c chain) mergeable(a, b *node) bool {
	if a == nil || b == nil || a.plain() || b.plain() {
		return false
	}
	return !Exceeds(c.fill(), len(a.pack(c.h))+len(b.pack(c.h))-joinedOverhead, a.count()+b.count())
}
