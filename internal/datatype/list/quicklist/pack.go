package quicklist

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// packNode edits the listpack of one node, and the free space around it. Each change of elements first preserves the
// node for a running snapshot. The caller updates the root's count of elements.
type packNode struct {
	chain chain
	ref   offheap.Ref
	node  *node
}

// edit returns the packNode of node r, which must not be plain. It expands a compressed node.
func (c chain) edit(r offheap.Ref) packNode {
	c.makeWritable(r)
	return packNode{c, r, c.node(r)}
}

// insert adds an element before position p. The caller updates the root's count.
func (e packNode) insert(p listpack.Pos, it listpack.Item) {
	block, off := e.prepareGrowth(it.Size())
	listpack.Insert(block[off:], p, it)
	e.node.setPack(e.node.count()+1, off)
}

// appendAll adds elements, which take size bytes, at the end of the node. The caller updates the root's count.
func (e packNode) appendAll(elements [][]byte, size int) {
	block, off := e.prepareGrowth(size)
	listpack.PushAll(block[off:], elements, size, false)
	e.node.setPack(e.node.count()+len(elements), off)
}

// prepareGrowth lets the listpack grow by extra bytes, and returns its block and its offset.
func (e packNode) prepareGrowth(extra int) (block []byte, off int) {
	e.chain.shield(e.ref)
	block, off = e.node.room(e.chain.h), e.node.offset()
	if total := listpack.Bytes(block[off:]); off+total+extra > len(block) {
		return e.makeRoom(block, extra, false)
	}
	return block, off
}

// prepend adds an element at the front of the node. The caller updates the root's count.
func (e packNode) prepend(it listpack.Item) {
	e.chain.shield(e.ref)
	n := e.node
	off := n.offset()
	block := e.chain.h.Space().Bytes(n.block(), off+listpack.EmptySize)
	if off < it.Size() {
		block, off = e.makeRoom(n.room(e.chain.h), it.Size(), true)
	}
	off = listpack.PrependBack(block, off, it)
	n.setPack(n.count()+1, off)
}

// makeRoom makes at least extra bytes free behind the listpack of the node, or in
// front of it, and returns the block, which may be a larger one, and the offset.
func (e packNode) makeRoom(block []byte, extra int, front bool) (_ []byte, off int) {
	n := e.node
	old := n.block()
	lp := block[n.offset():]
	lp = lp[:listpack.Bytes(lp)]
	if room := len(lp) + extra; room > len(block) {
		r := e.chain.h.Alloc(max(room, min(2*len(lp), blockLimit(e.chain.fill()))), offheap.Values)
		e.chain.setBlock(n, r)
		block = n.room(e.chain.h)
	}
	if front {
		off = len(block) - len(lp)
	}
	copy(block[off:], lp)
	n.setPack(n.count(), off)
	if n.block() != old {
		e.chain.h.Free(old, offheap.Values)
	}
	return block, off
}

// slim shrinks the node's block if more than two thirds of it are free.
func (e packNode) slim() {
	n := e.node
	if 3*len(n.pack(e.chain.h)) < e.chain.h.Size(n.block()) {
		e.chain.fit(n)
	}
}

// cut removes count elements, starting at p. It must not empty the node. The caller updates the root's count.
func (e packNode) cut(p listpack.Pos, count int) {
	e.chain.shield(e.ref)
	n := e.node
	listpack.DeleteRange(n.pack(e.chain.h), p, count)
	n.setPack(n.count()-count, n.offset())
	e.slim()
}

// split takes the elements from p on away from the node and returns a node of them,
// in no chain yet. Neither may become empty.
func (e packNode) split(p listpack.Pos) offheap.Ref {
	e.chain.shield(e.ref)
	n := e.node
	lp := n.pack(e.chain.h)
	size := listpack.HeaderSize + len(lp) - int(p)
	block := e.chain.h.Alloc(size, offheap.Values)
	tail := listpack.Split(e.chain.h.Space().Bytes(block, size)[:0], lp, p, -1)
	moved := listpack.Len(tail)
	s := e.chain.newNode(block)
	e.chain.node(s).setPack(moved, 0)
	listpack.DeleteRange(lp, p, moved)
	n.setPack(n.count()-moved, n.offset())
	e.chain.fit(n)
	return s
}

// join moves the elements of the next node to this one.
func (e packNode) join() {
	e.chain.shield(e.ref)
	a := e.node
	next := a.next()
	b := e.chain.node(next)
	from := e.chain.read(b)
	extra := len(from) - joinedOverhead
	block, off := a.room(e.chain.h), a.offset()
	if off+len(a.pack(e.chain.h))+extra > len(block) {
		block, off = e.makeRoom(block, extra, false)
	}
	listpack.AppendList(block[off:], from)
	a.setPack(a.count()+b.count(), off)
	e.chain.unlink(next)
}

// exchange replaces the element at p with a new item.
func (e packNode) exchange(p listpack.Pos, it listpack.Item) {
	e.chain.shield(e.ref)
	n := e.node
	block, off := n.room(e.chain.h), n.offset()
	old := listpack.SizeAt(block[off:], p)
	if extra := it.Size() - old; off+listpack.Bytes(block[off:])+extra > len(block) {
		block, off = e.makeRoom(block, extra, false)
	}
	listpack.ReplaceItem(block[off:], p, it)
	e.slim()
}
