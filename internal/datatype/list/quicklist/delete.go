package quicklist

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// DeleteEqual removes the elements that m matches, at most limit of them from the
// head on, or from the tail on if back is set, and returns how many it removed.
func (l List) DeleteEqual(m *listpack.Matcher, limit int, back bool) (gone int) {
	l.chain.seeker().dropIndex()
	t := l.chain.root
	r := t.head
	if back {
		r = t.tail
	}
	for r != 0 && gone < limit {
		n := l.chain.node(r)
		next := n.next()
		if back {
			next = n.prev()
		}
		gone += l.chain.deleteEqualIn(r, m, limit-gone, back)
		r = next
	}
	return gone
}

// deleteEqualIn removes up to limit elements that m matches from node r, and returns how many.
func (c chain) deleteEqualIn(r offheap.Ref, m *listpack.Matcher, limit int, back bool) (gone int) {
	n := c.node(r)
	if n.plain() {
		if !m.Match(listpack.TextEntry(c.read(n))) {
			return 0
		}
		c.remove(r)
		return 1
	}
	lp := c.read(n)
	var removal nodecodec.Edit
	mustCopy := c.unsaved(r) || n.compressed()
	if mustCopy {
		if listpack.FindMatch(lp, listpack.First(lp), m, 0) == listpack.End {
			return 0
		}
		if n.compressed() {
			removal = nodecodec.BeginEdit(c.h, n.block(), &c.root.compression)
		}
		c.makeWritable(r)
		c.shield(r)
	}
	gone = listpack.DeleteEqualFrom(n.pack(c.h), m, limit, back)
	switch left := n.count() - gone; {
	case gone == 0:
		return 0
	case left == 0:
		c.unlink(r)
	default:
		n.setPack(left, n.offset())
		c.edit(r).slim()
		if removal.NeedsEnd() {
			removal.End(c.h, nodeChain{c}, positionOf(r))
		}
	}
	c.root.count -= uint64(gone)
	return gone
}
