package quicklist

import (
	"fmt"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// Check verifies the invariants of the whole list.
func (l List) Check() error {
	t := l.chain.root
	var nodes, count, bytes uint64
	saved, prev, hand := int64(0), offheap.Ref(0), refOf(t.compression.Hand)
	for r := t.head; r != 0; r = l.chain.node(r).next() {
		n := l.chain.node(r)
		if n.prev() != prev {
			return fmt.Errorf("node %d does not know the one before it", nodes)
		}
		if err := n.check(l.chain.h); err != nil {
			return fmt.Errorf("node %d: %w", nodes, err)
		}
		nodes++
		count += uint64(n.count())
		bytes += uint64(l.chain.h.Size(r) + l.chain.h.Size(n.block()))
		if n.compressed() {
			saved += nodecodec.Saved(l.chain.h, n.block())
		}
		if r == hand {
			hand = 0
		}
		prev = r
	}
	if hand != 0 {
		return fmt.Errorf("the hand is at no node of the list")
	}
	if saved != t.compression.Saved {
		return fmt.Errorf("compression saves %d bytes; the root says %d", saved, t.compression.Saved)
	}
	if err := l.chain.seeker().checkIndex(); err != nil {
		return err
	}
	if t.tail != prev {
		return fmt.Errorf("the tail is not the last of %d nodes", nodes)
	}
	if nodes != t.nodes || count != t.count || bytes != t.bytes {
		return fmt.Errorf("%d nodes, %d elements, %d bytes; the root says %d, %d, %d",
			nodes, count, bytes, t.nodes, t.count, t.bytes)
	}
	return nil
}

func (n *node) check(h *offheap.Heap) (err error) {
	if !n.compressed() {
		if end := n.end(h); end > h.Size(n.block()) {
			return fmt.Errorf("the contents end at %d in a block of %d", end, h.Size(n.block()))
		}
	}
	n.withContents(h, func(b []byte, _ bool) { err = n.checkContents(b) })
	return err
}

// end returns where the contents of an uncompressed node end in its block.
func (n *node) end(h *offheap.Heap) int {
	if n.plain() {
		return n.length()
	}
	return n.offset() + len(n.pack(h))
}

func (n *node) checkContents(lp []byte) error {
	if n.plain() {
		if len(lp) != n.length() {
			return fmt.Errorf("an element of %d bytes, the node says %d", len(lp), n.length())
		}
		return nil
	}
	if !listpack.Valid(lp, true) {
		return fmt.Errorf("a damaged listpack")
	}
	if c := listpack.Len(lp); c != n.count() || c == 0 {
		return fmt.Errorf("%d elements, the node says %d", c, n.count())
	}
	return nil
}

// checkIndex verifies that each mark in the index has the right position for its node.
func (s seeker) checkIndex() error {
	x := s.index()
	if x == nil {
		return nil
	}
	row := x.marks()
	at := x.base
	for r := s.chain.root.head; r != 0 && len(row) > 0; r = s.chain.node(r).next() {
		if row[0].node == r {
			if row[0].at != at || r == s.chain.root.head {
				return fmt.Errorf("a mark says that a node begins at %d: it does at %d, the list at %d",
					row[0].at, at, x.base)
			}
			row = row[1:]
		}
		at += int64(s.chain.node(r).count())
	}
	if len(row) > 0 {
		return fmt.Errorf("%d marks of nodes that are not there, or not in order", len(row))
	}
	return nil
}
