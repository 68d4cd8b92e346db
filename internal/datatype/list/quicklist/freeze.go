package quicklist

import (
	"unsafe"

	"sigrun/internal/base/crc64"
	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// Frozen is a copy-on-write snapshot of a list. It is consumed incrementally, from the first node to the last, while
// the list keeps changing.
//
// The list and each of its nodes have an epoch bit. Freeze flips the list's bit, so a node whose bit differs is
// unchanged since then and still has to be saved. New nodes get the new bit. Before a writer changes the elements of an
// unsaved node, it calls shield, which keeps a copy and gives the node the new bit.
//
// Kept copies store no position. Each is attached to the live node that it was copied from, in a chain of descriptors:
//
//	list:      A ── B' ── new ── D' ── E
//	                │            │
//	kept:           B            C ─ D
//
// When a node is removed, its chain is prepended to the next node's chain, together with the node itself if it is
// unsaved (C above). The end of the list has a chain too. So the chains and the unsaved nodes always add up to the
// original nodes in order, whatever is inserted, merged or trimmed. A command that drops a node neither copies nor
// encodes it.
//
// The saver has a cursor, and every node before it has been freed or has the new bit. So all bits agree again when the
// save ends.
//
// A list that becomes a listpack meanwhile leaves its root behind: see Gone.
//
// Each method takes the heap of the partition that holds the list at that time. Writers find the list's Frozen through
// Heap.Saving.
type Frozen struct {
	root offheap.Ref
	kept map[offheap.Ref]keptChain // keyed by the live node that the chain precedes; 0 is the list's end
	at   offheap.Ref               // the next live node to visit
	left int                       // number of nodes still to be saved
	gone bool
	sums []uint64 // invariant builds only: checksums of the nodes at the freeze
}

// keptChain is a sequence of old nodes kept for a snapshot, linked by next.
type keptChain struct{ first, last offheap.Ref }

// Freeze starts saving the list, which must be neither frozen nor empty. From then on,
// the Saving of the list's heap must return the result.
func (l List) Freeze() *Frozen {
	t := l.chain.root
	invariant.Assert(!t.frozen && t.nodes > 0, "an empty list is frozen, or one twice")
	f := &Frozen{root: l.r, kept: map[offheap.Ref]keptChain{}, at: t.head, left: int(t.nodes)}
	if invariant.Enabled {
		l.EachNode(func(b []byte, _ bool) { f.sums = append(f.sums, crc64.Checksum(b)) })
	}
	t.epoch, t.frozen = t.epoch^1, true
	return f
}

// Identity returns the key under which Heap.Saving looks up this list.
func (l List) Identity() unsafe.Pointer { return unsafe.Pointer(l.chain.root) }

// snapshot returns the snapshot of the list, which must be frozen.
func (c chain) snapshot() *Frozen { return c.h.Saving(unsafe.Pointer(c.root)).(*Frozen) }

// unsaved reports whether node r is still to be saved.
func (c chain) unsaved(r offheap.Ref) bool {
	t := c.root
	return t.frozen && c.node(r).epoch() != t.epoch
}

// shield copies node r for the snapshot if it is still unsaved. Call it before the node's elements change or move,
// unless the whole node is removed.
func (c chain) shield(r offheap.Ref) {
	if !c.unsaved(r) {
		return
	}
	n, past := c.node(r), c.newDescriptor()
	p := c.node(past)
	*p = *n
	switch {
	case n.compressed():
		p.setBlock(nodecodec.Store(c.h, nodecodec.Frame(c.h, n.block())))
	case n.plain():
		p.setBlock(c.copyOf(n.element(c.h)))
	default:
		p.setBlock(c.copyOf(n.pack(c.h)))
		p.setPack(n.count(), 0)
	}
	c.snapshot().keep(c, r, past)
}

// keep attaches past, the old version of node r, to r's kept chain, and marks r as saved.
func (f *Frozen) keep(c chain, r, past offheap.Ref) {
	f.kept[r] = c.joined(f.kept[r], keptChain{past, past})
	c.node(r).setEpoch(c.root.epoch)
}

// leave notes that node r was removed from the list. next is the node that followed it, or 0. It
// reports whether f now owns the node.
func (f *Frozen) leave(c chain, r, next offheap.Ref) (ours bool) {
	kept := f.kept[r]
	delete(f.kept, r)
	ours = c.node(r).epoch() != c.root.epoch
	if ours {
		kept = c.joined(kept, keptChain{r, r})
	}
	if kept.first != 0 {
		f.kept[next] = c.joined(kept, f.kept[next])
	}
	if f.at == r {
		f.at = next
	}
	return ours
}

// joined is chain a with b behind it.
func (c chain) joined(a, b keptChain) keptChain {
	switch {
	case a.first == 0:
		return b
	case b.first == 0:
		return a
	}
	c.node(a.last).setNext(b.first)
	return keptChain{a.first, b.last}
}

// Nodes returns the number of nodes still to be saved.
func (f *Frozen) Nodes() int { return f.left }

// Next advances by one node. If that node belongs to the snapshot, it passes the contents to visit, which may be nil.
// done means that no nodes are left, and the list is no longer frozen.
func (f *Frozen) Next(h *offheap.Heap, visit func(b []byte, plain bool)) (done bool) {
	c := At(h, f.root).chain
	if f.left > 0 {
		f.step(c, visit)
	}
	if f.left > 0 {
		return false
	}
	invariant.Assert(len(f.kept) == 0, "more nodes were kept than the list had")
	c.root.frozen = false
	return true
}

// step consumes the next kept node at the cursor or, if there is none, the live node there.
func (f *Frozen) step(c chain, visit func(b []byte, plain bool)) {
	kept, ok := f.kept[f.at]
	if !ok {
		invariant.Assert(f.at != 0, "a list lost nodes that are still to be saved")
		r := f.at
		f.at = c.node(r).next()
		if c.unsaved(r) {
			f.giveOut(c, r, visit)
			c.node(r).setEpoch(c.root.epoch)
		}
		return
	}
	r := kept.first
	if r == kept.last {
		delete(f.kept, f.at)
	} else {
		f.kept[f.at] = keptChain{c.node(r).next(), kept.last}
	}
	f.giveOut(c, r, visit)
	c.freeNode(r)
}

func (f *Frozen) giveOut(c chain, r offheap.Ref, visit func(b []byte, plain bool)) {
	n := c.node(r)
	f.left--
	if invariant.Enabled {
		n.withContents(c.h, func(b []byte, _ bool) {
			invariant.Assert(crc64.Checksum(b) == f.sums[len(f.sums)-f.left-1], "a node changed before it was saved")
		})
	}
	if visit != nil {
		n.withContents(c.h, visit)
	}
}

// Gone reports whether the list has been converted to a listpack. The saver must then free the root, which has no nodes
// left.
func (f *Frozen) Gone() bool { return f.gone }
