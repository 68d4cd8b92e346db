package quicklist

import (
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// node is the descriptor of a node. A Ref has 40 bits. The first word holds prev and the low bits of the block's Ref.
// The second holds next, the block's high bits, the nodecodec.State, and the plain and epoch flags.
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
	stateBit  = epochBit - nodecodec.StateBits
	stateMask = epochMark - 1<<stateBit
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
	n.nextBlock = n.nextBlock&(refMask|plainMark|epochMark|stateMask) | (uint64(r)>>lowBits)<<offheap.RefBits
}

func (n *node) plain() bool { return n.nextBlock&plainMark != 0 }

func (n *node) epoch() uint8 { return uint8(n.nextBlock >> epochBit & 1) }

func (n *node) setEpoch(bit uint8) { n.nextBlock = n.nextBlock&^epochMark | uint64(bit)<<epochBit }

func (n *node) state() nodecodec.State { return nodecodec.State(n.nextBlock & stateMask >> stateBit) }

func (n *node) setState(s nodecodec.State) {
	n.nextBlock = n.nextBlock&^stateMask | uint64(s)<<stateBit
}

func (n *node) compressed() bool { return n.state() == nodecodec.Compressed }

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

// pack is a view of the listpack of a node that is neither plain nor compressed.
func (n *node) pack(h *offheap.Heap) []byte {
	invariant.Assert(!invariant.Enabled || !n.compressed(), "a compressed node is read as a listpack")
	off := n.offset()
	head := h.Space().Bytes(n.block(), off+listpack.EmptySize)[off:]
	return unsafe.Slice(unsafe.SliceData(head), listpack.Bytes(head))
}

// element is a view of the element of a plain node that is not compressed.
func (n *node) element(h *offheap.Heap) []byte { return h.Space().Bytes(n.block(), n.length()) }

// contents is a view of the listpack or element of a node that is not compressed.
func (n *node) contents(h *offheap.Heap) []byte {
	if n.plain() {
		return n.element(h)
	}
	return n.pack(h)
}

// size returns the length in bytes of the node's listpack or element.
func (n *node) size(h *offheap.Heap) int {
	if n.compressed() {
		return nodecodec.Frame(h, n.block()).Length
	}
	return len(n.contents(h))
}

// withContents calls use with the node's listpack or element, which is valid until use returns. It does not count as an
// access.
func (n *node) withContents(h *offheap.Heap, use func(b []byte, plain bool)) {
	if n.compressed() {
		nodecodec.With(h, n.block(), func(b []byte) { use(b, n.plain()) })
	} else {
		use(n.contents(h), n.plain())
	}
}

func (n *node) freeBlock(h *offheap.Heap) {
	if n.compressed() {
		nodecodec.Free(h, n.block())
	} else {
		h.Free(n.block(), offheap.Values)
	}
}
