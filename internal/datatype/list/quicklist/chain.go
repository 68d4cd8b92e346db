package quicklist

import (
	"unsafe"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// chain is the doubly linked list of nodes. It allocates, links and frees nodes and
// their blocks, and keeps the root's totals. It knows nothing of positions.
type chain struct {
	h    *offheap.Heap
	root *root
}

// root is the first block of a list.
type root struct {
	head, tail offheap.Ref
	count      uint64
	nodes      uint64
	bytes      uint64
	index      offheap.Ref // 0 if there is none
	fill       int32
	compress   uint16
	epoch      uint8 // nodes with this epoch bit no longer need saving; see Frozen
	frozen     bool  // a snapshot is saving the list; see Frozen

	compression nodecodec.Status
}

const rootSize = int(unsafe.Sizeof(root{}))

func (c chain) node(r offheap.Ref) *node { return (*node)(c.h.Ptr(r)) }

// nodeOrNil is the node at r, nil if r is 0.
func (c chain) nodeOrNil(r offheap.Ref) *node {
	if r == 0 {
		return nil
	}
	return c.node(r)
}

// newDescriptor allocates an uninitialized node.
func (c chain) newDescriptor() offheap.Ref { return c.h.Alloc(nodeSize, offheap.Values) }

// newNode returns a node with this block, which is in no chain yet.
func (c chain) newNode(block offheap.Ref) offheap.Ref {
	r := c.newDescriptor()
	*c.node(r) = node{}
	c.node(r).setBlock(block)
	c.node(r).setEpoch(c.root.epoch)
	c.root.bytes += uint64(c.h.Size(r) + c.h.Size(block))
	return r
}

// newPack returns a node that holds one element, in no chain yet.
func (c chain) newPack(it listpack.Item) offheap.Ref {
	size := listpack.EmptySize + it.Size()
	block := c.h.Alloc(size, offheap.Values)
	lp := listpack.AppendEmpty(c.h.Space().Bytes(block, size)[:0])
	listpack.Insert(lp, listpack.End, it)
	r := c.newNode(block)
	c.node(r).setPack(1, 0)
	return r
}

// adopt takes ownership of a block that begins with a listpack, and appends it as a node.
func (c chain) adopt(pack offheap.Ref) {
	lp := c.h.Space().Bytes(pack, listpack.EmptySize)
	n := listpack.Len(c.h.Space().Bytes(pack, listpack.Bytes(lp)))
	if n == 0 {
		c.h.Free(pack, offheap.Values)
		return
	}
	r := c.newNode(pack)
	c.node(r).setPack(n, 0)
	c.link(c.root.tail, r)
	c.root.count += uint64(n)
}

// insertPlain inserts b as a plain node after prev, or at the head if prev is 0. The caller must update the index. The
// block of a plain node never changes, so replies may pin it.
func (c chain) insertPlain(prev offheap.Ref, b []byte) offheap.Ref {
	r := c.newNode(c.h.CloneElement(b))
	c.node(r).setPlain(len(b))
	c.link(prev, r)
	c.root.count++
	return r
}

// replacePlain puts b in the place of the element of node r; both are large.
func (c chain) replacePlain(r offheap.Ref, b []byte) {
	n := c.node(r)
	was := *n
	c.count(n, -1)
	n.setBlock(c.h.CloneElement(b))
	n.setPlain(len(b))
	n.setState(nodecodec.Used)
	c.count(n, 1)
	if !c.unsaved(r) {
		was.freeBlock(c.h)
		return
	}
	past := c.newDescriptor()
	*c.node(past) = was
	c.snapshot().keep(c, r, past)
}

// link inserts the filled node r after prev, or at the head if prev is 0. The caller must update the root's element
// count.
func (c chain) link(prev, r offheap.Ref) {
	t := c.root
	next := t.head
	if prev != 0 {
		next = c.node(prev).next()
		c.node(prev).setNext(r)
	} else {
		t.head = r
	}
	if next != 0 {
		c.node(next).setPrev(r)
	} else {
		t.tail = r
	}
	n := c.node(r)
	n.setPrev(prev)
	n.setNext(next)
	t.nodes++
}

// unlink takes node r out of the chain and frees it, unless it is still to be saved.
func (c chain) unlink(r offheap.Ref) {
	t, n := c.root, c.node(r)
	prev, next := n.prev(), n.next()
	if prev != 0 {
		c.node(prev).setNext(next)
	} else {
		t.head = next
	}
	if next != 0 {
		c.node(next).setPrev(prev)
	} else {
		t.tail = prev
	}
	t.nodes--
	t.bytes -= uint64(c.h.Size(r))
	c.count(n, -1)
	c.moveHand(r, prev)
	if t.frozen && c.snapshot().leave(c, r, next) {
		return
	}
	c.freeNode(r)
}

// remove takes node r out of the chain with all its elements.
func (c chain) remove(r offheap.Ref) {
	c.root.count -= uint64(c.node(r).count())
	c.unlink(r)
}

// freeNode frees the blocks of a node that the root does not count any more.
func (c chain) freeNode(r offheap.Ref) {
	c.node(r).freeBlock(c.h)
	c.h.Free(r, offheap.Values)
}

// setBlock gives node n, which is not compressed, another block. The caller owns the old block.
func (c chain) setBlock(n *node, r offheap.Ref) {
	c.root.bytes += uint64(c.h.Size(r) - c.h.Size(n.block()))
	n.setBlock(r)
}

// fit shrinks the block of node n, which may be nil, to fit its listpack.
func (c chain) fit(n *node) {
	if n == nil || n.plain() || n.compressed() {
		return
	}
	lp, old := n.pack(c.h), n.block()
	if offheap.RoundUp(len(lp)) < c.h.Size(old) {
		c.setBlock(n, c.copyOf(lp))
		n.setPack(n.count(), 0)
		c.h.Free(old, offheap.Values)
	}
}

// copyOf is a block with the bytes of b.
func (c chain) copyOf(b []byte) offheap.Ref {
	block := c.h.Alloc(len(b), offheap.Values)
	copy(c.h.Space().Bytes(block, len(b)), b)
	return block
}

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

// before returns the node before r, or 0 if r is the first node or 0.
func (c chain) before(r offheap.Ref) offheap.Ref {
	if r == 0 {
		return 0
	}
	return c.node(r).prev()
}

// mergePair merges node r, which may be 0, with the next node if they fit together. It reports whether it did.
func (c chain) mergePair(r offheap.Ref) bool {
	n := c.nodeOrNil(r)
	if n == nil || !c.mergeable(n, c.nodeOrNil(n.next())) {
		return false
	}
	c.edit(r).join()
	return true
}

// mergeable reports whether nodes a and b, either of which may be nil, fit into one node.
func (c chain) mergeable(a, b *node) bool {
	if a == nil || b == nil || a.plain() || b.plain() {
		return false
	}
	return !Exceeds(c.fill(), a.size(c.h)+b.size(c.h)-joinedOverhead, a.count()+b.count())
}
