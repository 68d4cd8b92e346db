// Package quicklist stores a long list as a chain of nodes. Each node holds a listpack
// of a few kilobytes, or one large element.
//
//	root:  head · tail · elements · nodes · bytes · index · fill · compress · epoch · frozen · compression
//	         │      │
//	         ▼      ▼
//	node:  prev 40 · next 40 · block 40 · state 2 · plain 1 · epoch 1 · either count 32, offset 32 (listpack)
//	         │                                                          or length 64 (large element)
//	         ▼
//	block: [free] listpack [free]     or     the bytes of the element     or     either of them, compressed
//
// The free space in front, whose length is the offset, lets a list grow and shrink at
// its head without moving entries. A block doubles as it grows, up to the fill limit.
// It is trimmed once its node is no longer at the end.
//
// The rules for filling, splitting and merging nodes, and for large elements, follow
// Valkey's (see fill.go). Clients can see them in node statistics and in conversions
// back to a listpack. The compression depth is only remembered. Whether a node is
// compressed depends on its use, and clients cannot see it (see compress.go).
//
// List is the whole list and Cursor one element of it. Both work through three parts:
// chain links the nodes, packNode edits one listpack, and seeker finds positions.
//
// A snapshot can save a list while it keeps changing: see Frozen.
//
// Invariants: (1) the root's counts of elements and nodes match the chain; (2) no node
// is empty; (3) bytes is the size of all blocks except the root and the index; (4) all
// nodes have the root's epoch, unless the list is frozen.
//
// Operations at the ends cost O(1). Reaching a position costs O(nodes) from the nearer
// end. After one such lookup it costs O(log nodes), as long as only the ends change
// (see index). Inserting or deleting costs O(node size). A list is not safe for
// concurrent use, even by readers.
package quicklist

import (
	"math"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// List is a list in blocks of a heap. It is a reference: copies are the same list.
type List struct {
	chain chain
	r     offheap.Ref // the root block
}

// New returns an empty list whose nodes are filled as fill says
// (list-max-listpack-size).
func New(h *offheap.Heap, fill, compress int) List {
	l := At(h, h.Alloc(rootSize, offheap.Values))
	*l.chain.root = root{fill: int32(fill), compress: uint16(min(compress, math.MaxUint16))}
	return l
}

// At is the list whose root is r. Further blocks come from h.
func At(h *offheap.Heap, r offheap.Ref) List { return List{chain{h, (*root)(h.Ptr(r))}, r} }

// FromPack returns a list of one node: the listpack at the beginning of block
// pack, which belongs to the list then.
func FromPack(h *offheap.Heap, pack offheap.Ref, fill, compress int) List {
	l := New(h, fill, compress)
	l.chain.adopt(pack)
	return l
}

// Ref is the block of the root.
func (l List) Ref() offheap.Ref { return l.r }

// Len is the number of elements.
func (l List) Len() int { return int(l.chain.root.count) }

// Nodes is the number of nodes.
func (l List) Nodes() int { return int(l.chain.root.nodes) }

// Fill and Compress return the arguments of New.
func (l List) Fill() int { return int(l.chain.root.fill) }

// Compress returns the list's list-compress-depth, capped at 16 bits.
func (l List) Compress() int { return int(l.chain.root.compress) }

// Size is the number of bytes of all blocks.
func (l List) Size() int {
	size := int(l.chain.root.bytes) + l.chain.h.Size(l.r)
	if x := l.chain.root.index; x != 0 {
		size += l.chain.h.Size(x)
	}
	return size
}

// PlainSize is about what Size would be if no node were compressed.
func (l List) PlainSize() int { return l.Size() + int(l.chain.root.compression.Saved) }

// Data is the number of bytes of the listpacks and large elements.
func (l List) Data() (sum int) {
	for r := l.chain.root.head; r != 0; r = l.chain.node(r).next() {
		sum += l.chain.node(r).size(l.chain.h)
	}
	return sum
}

// EachNode calls f for each node: with its listpack, or with its element and plain set.
// The bytes are valid only during the call.
func (l List) EachNode(f func(b []byte, plain bool)) {
	for r := l.chain.root.head; r != 0; r = l.chain.node(r).next() {
		l.chain.node(r).withContents(l.chain.h, f)
	}
}

// Free frees the list.
func (l List) Free() {
	for done := false; !done; {
		done = l.FreeSome(1 << 30)
	}
}

// FreeSome frees about n blocks of a list that is used for nothing else any more,
// and reports whether it is all gone.
func (l List) FreeSome(n int) (done bool) {
	l.chain.seeker().dropIndex()
	t := l.chain.root
	for r := t.head; r != 0; n -= 2 {
		if n <= 0 {
			t.head = r
			return false
		}
		next := l.chain.node(r).next()
		l.chain.freeNode(r)
		r = next
	}
	l.chain.h.Free(l.r, offheap.Values)
	return true
}

// Clone returns a copy of the list in heap h, which must belong to the same space if any node is compressed.
func (l List) Clone(h *offheap.Heap) List {
	c := New(h, l.Fill(), l.Compress())
	for r := l.chain.root.head; r != 0; r = l.chain.node(r).next() {
		switch n := l.chain.node(r); {
		case n.compressed():
			c.chain.appendCompressed(n, nodecodec.Frame(l.chain.h, n.block()))
		case n.plain():
			c.AppendPlain(n.element(l.chain.h))
		default:
			c.AppendPack(n.pack(l.chain.h))
		}
	}
	return c
}

// AppendPack appends the elements of a listpack, which is copied, as a node of
// their own. An empty one is left out.
func (l List) AppendPack(lp []byte) {
	total := listpack.Bytes(lp)
	block := l.chain.h.Alloc(total, offheap.Values)
	copy(l.chain.h.Space().Bytes(block, total), lp)
	l.chain.adopt(block)
}

// AppendPlain appends a copy of b as a node of its own.
func (l List) AppendPlain(b []byte) { l.chain.insertPlain(l.chain.root.tail, b) }

// OnePack reports whether the list is one node that is a listpack, and how many
// bytes that has.
func (l List) OnePack() (bytes int, ok bool) {
	t := l.chain.root
	if t.nodes != 1 || l.chain.node(t.head).plain() {
		return 0, false
	}
	return l.chain.node(t.head).size(l.chain.h), true
}

// Unwrap converts a single-listpack list (see OnePack) into a block that begins with that listpack. The list is freed
// or, if frozen, left to its Frozen.
func (l List) Unwrap() offheap.Ref {
	l.chain.seeker().dropIndex()
	r := l.chain.root.head
	n := l.chain.node(r)
	l.chain.makeWritable(r)
	lp, block := n.pack(l.chain.h), n.block()
	if l.chain.root.frozen {
		block = l.chain.copyOf(lp)
		l.chain.remove(r)
		l.chain.snapshot().gone = true
		return block
	}
	if offheap.RoundUp(len(lp)) < l.chain.h.Size(block) {
		whole := block
		block = l.chain.copyOf(lp)
		l.chain.h.Free(whole, offheap.Values)
	} else if n.offset() > 0 {
		copy(l.chain.h.Space().Bytes(block, len(lp)), lp)
	}
	l.chain.h.Free(r, offheap.Values)
	l.chain.h.Free(l.r, offheap.Values)
	return block
}
