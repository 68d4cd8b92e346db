package hnsw

import (
	"iter"
	"math"
	"math/bits"
	"slices"
	"sync/atomic"
	"unsafe"

	"sigrun/internal/ds/vec"
	"sigrun/internal/sys/offheap"
)

// Limits of a graph.
const (
	MaxM     = 4096 // links of a node on each level above 0
	MaxLevel = 16
)

// ID names a node until it is removed. No node has the ID 0.
type ID uint32

// The slot of a node in the table holds the ref of its block, its level and flags. The slot of a free ID holds the next
// free ID.
const (
	refMask    = 1<<offheap.RefBits - 1
	levelShift = offheap.RefBits
	isNode     = 1 << 48
	isLinked   = 1 << 49
)

// Sizes in bytes.
const (
	slotSize = 8
	wordSize = 8
	linkSize = 4
)

// Header is the state of a graph, which is empty when zero. It holds no Go pointer.
type Header struct {
	// chunks holds the table of node slots. Each chunk is twice as large as the one before, so no slot ever moves.
	chunks [32]offheap.Ref
	bytes  int64         // total size of all blocks
	added  uint64        // nodes that were ever added
	top    atomic.Uint32 // the highest ID in the table
	entry  atomic.Uint32 // the ID of the entry node
	free   ID            // the first in the list of free IDs
	nodes  uint32
}

// Graph is a view of a Header. All views of one header must have the same Space, M and
// Words.
type Graph struct {
	Header *Header
	Heap   *offheap.Heap
	Space  vec.Space
	M      int // 2 to MaxM, or 0 if nodes are only stored and never linked
	Words  int // 64-bit words of caller data in each node
	// Changing, if set, is called before the links of a node change.
	Changing func(ID)
}

// Len is the number of nodes.
func (g *Graph) Len() int { return int(g.Header.nodes) }

// Added is the number of nodes that were ever added.
func (g *Graph) Added() uint64 { return g.Header.added }

// Top is the highest ID that was ever used.
func (g *Graph) Top() ID { return ID(g.Header.top.Load()) }

// Entry is the node where searches begin, or 0 if none is linked.
func (g *Graph) Entry() ID { return ID(g.Header.entry.Load()) }

// Bytes is the size of all blocks.
func (g *Graph) Bytes() int64 { return g.Header.bytes }

// slotRef is the place of an ID in the table. A Ref counts in units of 8 bytes, so it advances by one for each slot.
func (h *Header) slotRef(id ID) offheap.Ref {
	k := (bits.Len32(uint32(id)) - 1) & 31 // the mask spares a bounds check
	return h.chunks[k] + offheap.Ref(id-1<<k)
}

func (g *Graph) slot(id ID) *atomic.Uint64 { return (*atomic.Uint64)(g.Heap.Ptr(g.Header.slotRef(id))) }

func (g *Graph) ref(id ID) offheap.Ref { return offheap.Ref(g.slot(id).Load() & refMask) }

// Has reports whether there is a node with this ID, which may be any number. For 0, the subtraction wraps around.
func (g *Graph) Has(id ID) bool { return id-1 < g.Top() && g.slot(id).Load()&isNode != 0 }

// Linked reports whether searches can find a node.
func (g *Graph) Linked(id ID) bool { return g.slot(id).Load()&isLinked != 0 }

// Level is the highest level of a node.
func (g *Graph) Level(id ID) int { return int(uint8(g.slot(id).Load() >> levelShift)) }

// Code is a view of a node's vector.
func (g *Graph) Code(id ID) vec.Code { return vec.Code(g.Heap.Ptr(g.ref(id))) }

// Codes appends the codes of some nodes. Most slots miss the cache. The shorter this loop is, the more of these misses
// the processor overlaps.
func (g *Graph) Codes(dst []vec.Code, ids []ID) []vec.Code {
	old := len(dst)
	dst = slices.Grow(dst, len(ids))[:old+len(ids)]
	codes, header, space := dst[old:][:len(ids)], g.Header, g.Heap.Space()
	for i, id := range ids {
		slot := (*atomic.Uint64)(space.Ptr(header.slotRef(id)))
		codes[i] = vec.Code(space.Ptr(offheap.Ref(slot.Load() & refMask)))
	}
	return dst
}

// Word returns the i-th word of caller data in a node. It is zero at first.
func (g *Graph) Word(id ID, i int) *uint64 {
	return (*uint64)(unsafe.Add(unsafe.Pointer(g.Code(id)), g.Space.CodeSize()+wordSize*i))
}

// All yields the nodes by ascending ID.
func (g *Graph) All() iter.Seq[ID] {
	return func(yield func(ID) bool) {
		for i := range g.Top() {
			if g.Has(i+1) && !yield(i+1) {
				return
			}
		}
	}
}

// NodeSize is the number of bytes of a node of some level.
func (g *Graph) NodeSize(level int) int {
	return g.Space.CodeSize() + wordSize*g.Words + linkSize*g.M*(2+level)
}

// Block is a view of all bytes of a node.
func (g *Graph) Block(id ID) []byte {
	return unsafe.Slice((*byte)(g.Code(id)), g.NodeSize(g.Level(id)))
}

func (g *Graph) alloc(n int) offheap.Ref {
	g.Header.bytes += int64(offheap.RoundUp(n))
	return g.Heap.AllocArray(n)
}

// mix hashes an integer with the finalizer of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Add stores a copy of c in a new node, which is not linked yet.
func (g *Graph) Add(c vec.Code) ID { return g.AddAt(c, drawLevel(g.Header.added+1, uint64(g.M))) }

// drawLevel picks the level of the nth node. Each further level has the probability 1/m. The choice is pseudo-random,
// so the same calls build the same graph.
func drawLevel(n, m uint64) (level int) {
	if m == 0 {
		return 0
	}
	for x := mix(n); x < math.MaxUint64/m && level < MaxLevel; x *= m {
		level++
	}
	return level
}

// AddAt stores a copy of c in a new, unlinked node of the given level, at most MaxLevel.
func (g *Graph) AddAt(c vec.Code, level int) ID {
	id := g.Header.free
	if id != 0 {
		g.Header.free = ID(g.slot(id).Load())
	} else {
		id = g.extend()
	}

	block := g.allocNode(id, level)
	n := copy(block, g.Space.Bytes(c))
	clear(block[n:])
	return id
}

// extend adds an ID to the table.
func (g *Graph) extend() ID {
	id := g.Top() + 1
	if id&(id-1) == 0 { // a power of two starts a chunk
		k := bits.Len32(uint32(id)) - 1
		g.Header.chunks[k] = g.alloc(slotSize * int(id))
	}
	g.slot(id).Store(0)
	g.Header.top.Store(uint32(id))
	return id
}

// allocNode gives an ID a block with undefined contents, and returns a view of it.
func (g *Graph) allocNode(id ID, level int) []byte {
	ref := g.alloc(g.NodeSize(level))
	g.slot(id).Store(uint64(ref) | uint64(level)<<levelShift | isNode)
	g.Header.nodes++
	g.Header.added++
	return g.Block(id)
}

// Remove frees a node that is not linked.
func (g *Graph) Remove(id ID) {
	size := g.NodeSize(g.Level(id))
	g.Header.bytes -= int64(offheap.RoundUp(size))
	g.Header.nodes--
	g.Heap.Free(g.ref(id), offheap.Values)
	g.release(id)
}

// release puts an ID on the free list.
func (g *Graph) release(id ID) {
	g.slot(id).Store(uint64(g.Header.free))
	g.Header.free = id
}

// FreeSome frees the nodes among the n highest IDs, and reports whether the graph is empty then. Until it is, FreeSome
// is the only valid operation.
func (g *Graph) FreeSome(n int) (done bool) {
	id := g.Top()
	for ; id > 0 && n > 0; id, n = id-1, n-1 {
		if g.Has(id) {
			g.Remove(id)
		}
	}
	g.Header.top.Store(uint32(id))
	if id > 0 {
		return false
	}

	for _, chunk := range g.Header.chunks {
		if chunk != 0 {
			g.Heap.Free(chunk, offheap.Values)
		}
	}
	*g.Header = Header{}
	return true
}

// Defrag lets m relocate the block of a node. It must not run concurrently with Link or Unlink.
func (g *Graph) Defrag(m *offheap.Mover, id ID) {
	ref := m.Move(g.ref(id), offheap.Values)
	slot := g.slot(id)
	slot.Store(slot.Load()&^refMask | uint64(ref))
}

// Restore adds a node with a given ID, which is above Top, and a level up to MaxLevel. The
// caller fills the block that it returns with what Block showed, and calls MarkLinked if the node
// was linked. If the bytes come from outside, the graph must pass Check before it is used.
func (g *Graph) Restore(id ID, level int) []byte {
	for next := g.extend(); next < id; next = g.extend() {
		g.release(next) // the IDs in between are free
	}
	return g.allocNode(id, level)
}

// CopyTo fills an empty graph with the nodes of g, under the same IDs.
func (g *Graph) CopyTo(dst *Graph) {
	for id := range g.All() {
		block := dst.Restore(id, g.Level(id))
		copy(block, g.Block(id))
		if g.Linked(id) {
			dst.MarkLinked(id)
		}
	}
	dst.Header.added = g.Header.added
	dst.Header.entry.Store(uint32(g.Entry()))
}
