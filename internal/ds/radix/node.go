package radix

import (
	"bytes"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// node is the header of a node's block. The package comment shows the layout.
type node struct {
	count    uint64 // values in the subtree; during Drop, the next node to free
	value    uint64
	labelLen uint32
	degree   uint32 // the number of children
}

const (
	nodeHeader = int(unsafe.Sizeof(node{}))
	refSize    = int(unsafe.Sizeof(offheap.Ref(0)))
)

func nodeAt(h *offheap.Heap, r offheap.Ref) *node { return (*node)(h.Ptr(r)) }

func nodeSize(degree, labelLen int) int { return nodeHeader + degree*(refSize+1) + labelLen }

func (n *node) size() int { return nodeSize(int(n.degree), int(n.labelLen)) }

func (n *node) block() []byte { return unsafe.Slice((*byte)(unsafe.Pointer(n)), n.size()) }

func (n *node) children() []offheap.Ref {
	return unsafe.Slice((*offheap.Ref)(unsafe.Add(unsafe.Pointer(n), nodeHeader)), n.degree)
}

// firstBytes has the first byte of each child's label.
func (n *node) firstBytes() []byte { return n.block()[nodeHeader+int(n.degree)*refSize:][:n.degree] }

func (n *node) label() []byte { return n.block()[nodeSize(int(n.degree), 0):] }

// child returns where n keeps the child whose label begins with first, or nil.
func (n *node) child(first byte) *offheap.Ref {
	if i := bytes.IndexByte(n.firstBytes(), first); i >= 0 {
		return &n.children()[i]
	}
	return nil
}

// newNode allocates a node whose label is head followed by tail. The caller fills in its children.
func (t *Tree) newNode(h *offheap.Heap, like node, degree int, head, tail []byte) (offheap.Ref, *node) {
	like.degree, like.labelLen = uint32(degree), uint32(len(head)+len(tail))
	size := nodeSize(degree, len(head)+len(tail))
	r := h.Alloc(size, offheap.Values)
	t.bytes += int64(offheap.RoundUp(size))
	n := nodeAt(h, r)
	*n = like
	copy(n.label(), head)
	copy(n.label()[len(head):], tail)
	return r, n
}

func (t *Tree) freeNode(h *offheap.Heap, r offheap.Ref) {
	t.bytes -= int64(offheap.RoundUp(nodeAt(h, r).size()))
	h.Free(r, offheap.Values)
}

// copyChildren copies the children of from with the indexes start to end-1 into n, from index at on.
func (n *node) copyChildren(at int, from *node, start, end int) {
	copy(n.children()[at:], from.children()[start:end])
	copy(n.firstBytes()[at:], from.firstBytes()[start:end])
}

func (n *node) setChild(h *offheap.Heap, i int, child offheap.Ref) {
	n.children()[i], n.firstBytes()[i] = child, nodeAt(h, child).label()[0]
}

// relabelled returns a copy of n whose label is head followed by tail.
func (t *Tree) relabelled(h *offheap.Heap, n *node, head, tail []byte) offheap.Ref {
	r, to := t.newNode(h, *n, int(n.degree), head, tail)
	to.copyChildren(0, n, 0, int(n.degree))
	return r
}

// commonPrefix is the number of bytes at the beginning of a and b that are equal.
func commonPrefix(a, b []byte) int {
	n := min(len(a), len(b))
	if bytes.Equal(a[:n], b[:n]) { // the usual case, and much faster than the loop
		return n
	}
	i := 0
	for a[i] == b[i] {
		i++
	}
	return i
}
