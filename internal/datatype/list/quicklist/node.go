package quicklist

import (
	"unsafe"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// node is the descriptor of a node. A Ref has 40 bits. The first word holds prev and the low bits of the block's Ref.
// The second holds next, the block's high bits, and the plain and epoch flags.
type node struct {
	prevBlock uint64
	nextBlock uint64
	body      uint64
}

const (
	nodeSize  = int(unsafe.Sizeof(node{}))
	refMask   = 1<<offheap.RefBits - 1
	lowBits   = 64 - offheap.RefBits // bits of the block's Ref that lie in the first word
	lowMask   = 1<<lowBits - 1
	highMask  = 1<<(offheap.RefBits-lowBits) - 1
	plainMark = 1 << 63
	epochBit  = 62
	epochMark = 1 << epochBit
)

func (n *node) prev() offheap.Ref { return offheap.Ref(n.prevBlock & refMask) }
func (n *node) next() offheap.Ref { return offheap.Ref(n.nextBlock & refMask) }

func (n *node) setPrev(r offheap.Ref) { n.prevBlock = n.prevBlock&^refMask | uint64(r) }
func (n *node) setNext(r offheap.Ref) { n.nextBlock = n.nextBlock&^refMask | uint64(r) }

func (n *node) block() offheap.Ref {
	return offheap.Ref(n.prevBlock>>offheap.RefBits | (n.nextBlock>>offheap.RefBits&highMask)<<lowBits)
}

func (n *node) setBlock(r offheap.Ref) {
	n.prevBlock = n.prevBlock&refMask | (uint64(r)&lowMask)<<offheap.RefBits
	n.nextBlock = n.nextBlock&(refMask|plainMark|epochMark) | (uint64(r)>>lowBits)<<offheap.RefBits
}

func (n *node) plain() bool { return n.nextBlock&plainMark != 0 }

func (n *node) epoch() uint8 { return uint8(n.nextBlock >> epochBit & 1) }

func (n *node) setEpoch(bit uint8) { n.nextBlock = n.nextBlock&^epochMark | uint64(bit)<<epochBit }

// count is the number of elements.
func (n *node) count() int {
	if n.plain() {
		return 1
	}
	return int(uint32(n.body))
}

func (n *node) offset() int { return int(n.body >> 32) }

// length returns the size in bytes of a plain node's element.
func (n *node) length() int { return int(n.body) }

func (n *node) setPack(count, offset int) {
	n.nextBlock &^= plainMark
	n.body = uint64(count) | uint64(offset)<<32
}

func (n *node) setPlain(length int) {
	n.nextBlock |= plainMark
	n.body = uint64(length)
}

// room is a view of the node's whole block.
func (n *node) room(h *offheap.Heap) []byte {
	b := n.block()
	return h.Space().Bytes(b, h.Size(b))
}

// pack is a view of the listpack of a node that is not plain.
func (n *node) pack(h *offheap.Heap) []byte {
	off := n.offset()
	head := h.Space().Bytes(n.block(), off+listpack.EmptySize)[off:]
	return unsafe.Slice(unsafe.SliceData(head), listpack.Bytes(head))
}

// element is a view of the element of a plain node.
func (n *node) element(h *offheap.Heap) []byte { return h.Space().Bytes(n.block(), n.length()) }

// contents is a view of the node's listpack or element.
func (n *node) contents(h *offheap.Heap) []byte {
	if n.plain() {
		return n.element(h)
	}
	return n.pack(h)
}
