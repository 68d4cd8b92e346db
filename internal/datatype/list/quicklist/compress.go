package quicklist

import (
	"cmp"

	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// Any node may be compressed (see package nodecodec), also a plain one, which here means a large element. It then
// keeps its count of elements, and its offset is 0. The rest of this package gets at a node's elements through read, or
// calls makeWritable first.

// read returns the listpack or element of node n, and notes the access. The bytes must not be changed, and are valid
// until the list's next change, or until another compressed node of the heap is read.
func (c chain) read(n *node) []byte {
	switch n.state() {
	case nodecodec.Idle:
		n.setState(nodecodec.Used)
	case nodecodec.Compressed:
		if contents, ok := nodecodec.Read(c.h, n.block(), &c.root.compression); ok {
			return contents
		}
		c.expand(n)
	}
	return n.contents(c.h)
}

// makeWritable prepares node r for a change of its elements. Positions in its listpack stay valid.
func (c chain) makeWritable(r offheap.Ref) {
	if c.node(r).state() != nodecodec.Used {
		c.markUsed(r)
	}
}

// markUsed is the rare case of makeWritable, which has to be small enough for inlining.
func (c chain) markUsed(r offheap.Ref) {
	n := c.node(r)
	if n.compressed() {
		c.shield(r) // first, so that a snapshot keeps the compressed form
		c.expand(n)
	}
	n.setState(nodecodec.Used)
}

// beginEdit is called before node r is changed. If endEdit has work to do, the hand keeps the place.
func (c chain) beginEdit(r offheap.Ref) (e nodecodec.Edit) {
	if n := c.node(r); n.compressed() {
		e = nodecodec.BeginEdit(c.h, n.block(), &c.root.compression)
	}
	if e.NeedsEnd() {
		c.root.compression.Hand = positionOf(r)
	}
	return e
}

// editReach is how many nodes to each side an edit can split off or merge.
const editReach = 2

// endEdit compresses the nodes that an edit has left plain, unless there is room for them.
func (c chain) endEdit(e nodecodec.Edit) {
	if !e.NeedsEnd() {
		return
	}
	r := cmp.Or(refOf(c.root.compression.Hand), c.root.head)
	for range editReach {
		r = cmp.Or(c.before(r), r)
	}
	for i := 0; i <= 2*editReach && r != 0; i, r = i+1, c.node(r).next() {
		e.End(c.h, nodeChain{c}, positionOf(r))
	}
}

// expand decompresses node n.
func (c chain) expand(n *node) {
	store := c.copyOf
	if n.plain() {
		store = c.h.Clone
	}
	c.count(n, -1)
	n.setBlock(nodecodec.Expand(c.h, n.block(), store))
	n.setState(nodecodec.Used)
	c.count(n, 1)
}

// setFrame gives node n a compressed block that holds f, and frees its old block.
func (c chain) setFrame(n *node, f codec.Frame) {
	block := nodecodec.Store(c.h, f)
	c.count(n, -1)
	n.freeBlock(c.h)
	n.setBlock(block)
	n.setState(nodecodec.Compressed)
	if !n.plain() {
		n.setPack(n.count(), 0)
	}
	c.count(n, 1)
}

// appendCompressed appends a copy of from, a compressed node of another list. f is its frame.
func (c chain) appendCompressed(from *node, f codec.Frame) {
	r := c.newNode(nodecodec.Store(c.h, f))
	n := c.node(r)
	if from.plain() {
		n.setPlain(from.length())
	} else {
		n.setPack(from.count(), 0)
	}
	n.setState(nodecodec.Compressed)
	c.link(c.root.tail, r)
	c.root.count += uint64(n.count())
	c.root.compression.Saved += nodecodec.Saved(c.h, n.block())
}

// count adds the block of node n to the root's totals if sign is 1, and subtracts it if sign is -1.
func (c chain) count(n *node, sign int64) {
	c.root.bytes += uint64(sign * int64(c.h.Size(n.block())))
	if n.compressed() {
		c.root.compression.Saved += sign * nodecodec.Saved(c.h, n.block())
	}
}

// moveHand keeps the hand valid when node from is removed or relocated. to may be 0.
func (c chain) moveHand(from, to offheap.Ref) {
	if hand := &c.root.compression.Hand; refOf(*hand) == from {
		*hand = positionOf(to)
	}
}

// Chain returns the nodes of l, for compressing them.
func (l List) Chain() nodecodec.Chain { return nodeChain{l.chain} }

// nodeChain implements nodecodec.Chain. A position is the ref of a node's descriptor.
type nodeChain struct{ chain chain }

func positionOf(r offheap.Ref) nodecodec.Position { return nodecodec.Position{uint64(r)} }

func refOf(p nodecodec.Position) offheap.Ref { return offheap.Ref(p[0]) }

func (c nodeChain) at(p nodecodec.Position) *node { return c.chain.node(refOf(p)) }

// Len implements nodecodec.Chain.
func (c nodeChain) Len() int { return int(c.chain.root.nodes) }

// PlainSize implements nodecodec.Chain.
func (c nodeChain) PlainSize() int {
	return int(c.chain.root.bytes) + int(c.chain.root.compression.Saved)
}

// Status implements nodecodec.Chain.
func (c nodeChain) Status() *nodecodec.Status { return &c.chain.root.compression }

// End implements nodecodec.Chain.
func (c nodeChain) End(back bool) nodecodec.Position {
	if back {
		return positionOf(c.chain.root.tail)
	}
	return positionOf(c.chain.root.head)
}

// Beside implements nodecodec.Chain.
func (c nodeChain) Beside(p nodecodec.Position, back bool) nodecodec.Position {
	if back {
		return positionOf(c.at(p).prev())
	}
	return positionOf(c.at(p).next())
}

// Node implements nodecodec.Chain.
func (c nodeChain) Node(p nodecodec.Position) nodecodec.Node {
	n := c.at(p)
	if n.compressed() {
		return nodecodec.CompressedNode(c.chain.h, n.block())
	}
	return nodecodec.Node{State: n.state(), Plain: n.contents(c.chain.h)}
}

// Mark implements nodecodec.Chain.
func (c nodeChain) Mark(p nodecodec.Position, s nodecodec.State) { c.at(p).setState(s) }

// Compress implements nodecodec.Chain.
func (c nodeChain) Compress(p nodecodec.Position, f codec.Frame) { c.chain.setFrame(c.at(p), f) }

// Expand implements nodecodec.Chain.
func (c nodeChain) Expand(p nodecodec.Position) { c.chain.expand(c.at(p)) }
