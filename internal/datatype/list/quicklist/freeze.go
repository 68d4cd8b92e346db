package quicklist

import (
	"unsafe"

	"sigrun/internal/base/crc64"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// Frozen is a list as it was at one moment, while the list goes on changing. It is
// used up from the first node to the last, a little at a time.
//
// The list has an epoch bit, and so has each node. Freeze flips the list's: what
// has another bit is a node as it was then, and still to be saved. New nodes are
// born with the new bit. Before a writer changes the elements of an unsaved node, it
// shields it: a copy is kept, and the node gets the new bit.
//
// No index says where a kept node belongs: it is kept with the node that it is a
// copy of, as a chain of descriptors:
//
//	list:      A ── B' ── new ── D' ── E
//	                │            │
//	kept:           B            C ─ D
//
// When a node leaves the list its chain, and itself at the end of it if it is
// unsaved, is put in front of the chain of the node behind it, as C here; behind
// the last node there is a chain, too. So the chains and the unsaved nodes are all
// the nodes there were, in their order, whatever is inserted, merged or trimmed; and
// a node that is dropped is neither copied nor encoded by the command that drops it.
//
// The reader stands at a node, and everything before that is done. All that
// is done is freed or has the new bit, so when nothing is left all bits agree.
//
// A list that becomes a listpack meanwhile leaves its root behind: see Gone.
//
// Each method takes the heap of the partition that holds the list at that time. A
// change of the list finds its Frozen by the heap's Saving.
type Frozen struct {
	root offheap.Ref
	kept map[offheap.Ref]keptChain // by the node that it goes before, 0 being the end
	at   offheap.Ref               // the node to go on with
	left int                       // how many nodes are still to be given out
	gone bool
	sums []uint64 // in builds with invariants: of the nodes to be given out
}

// keptChain is a row of nodes that are in no list, linked by next.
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

// Identity is what a heap's Saving is asked for.
func (l List) Identity() unsafe.Pointer { return unsafe.Pointer(l.chain.root) }

// past is the Frozen of a list that is frozen.
func (c chain) past() *Frozen { return c.h.Saving(unsafe.Pointer(c.root)).(*Frozen) }

// unsaved reports whether node r is still to be saved.
func (c chain) unsaved(r offheap.Ref) bool {
	t := c.root
	return t.frozen && c.node(r).epoch() != t.epoch
}

// shield is to be called before elements of node r change or move elsewhere, unless
// the whole node goes.
func (c chain) shield(r offheap.Ref) {
	if !c.unsaved(r) {
		return
	}
	n, past := c.node(r), c.newDescriptor()
	p := c.node(past)
	*p = *n
	if n.plain() {
		p.setBlock(c.copyOf(n.element(c.h)))
	} else {
		p.setBlock(c.copyOf(n.pack(c.h)))
		p.setPack(n.count(), 0)
	}
	c.past().keep(c, r, past)
}

// keep keeps past, what node r was, with it. The node is saved then.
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

// Nodes is how many nodes are still to be given out.
func (f *Frozen) Nodes() int { return f.left }

// Next gives out the next node if it comes upon it: visit, unless it is nil, is
// called as by EachNode. done is set when there is none left; the list isn't frozen
// any more then. It takes a bounded number of steps.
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

// step gives out a kept node, or looks at one of the list.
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
	b := n.contents(c.h)
	if invariant.Enabled {
		invariant.Assert(crc64.Checksum(b) == f.sums[len(f.sums)-f.left-1], "a node changed before it was saved")
	}
	if visit != nil {
		visit(b, n.plain())
	}
}

// Gone reports whether the list has been converted. The saver must then free the root,
// which has no nodes left.
func (f *Frozen) Gone() bool { return f.gone }
