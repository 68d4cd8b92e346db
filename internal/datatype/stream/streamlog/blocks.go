package streamlog

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// blocks writes the listpacks that hold a stream's entries: it grows, adds and removes
// them, tracks the last one, and keeps what a snapshot still needs.
type blocks struct {
	mem arena
	r   *root
}

// addBlock adds the block at s behind all other blocks.
func (bs blocks) addBlock(key ID, s slot) { *slotIn(bs.r.nodes.insert(bs.mem, 1, key)) = s }

// find returns the slot of the block with this key, which must exist.
func (bs blocks) find(key ID) *slot {
	words, _ := bs.r.nodes.find(bs.mem, key)
	return slotIn(words)
}

// removeNode removes a block with all its entries.
func (bs blocks) removeNode(key ID) {
	s := *bs.find(key)
	bs.forgetTail(s.ref())
	if hand := &bs.r.compression.Hand; *hand == positionOf(key) {
		*hand = blockChain{bs}.Beside(*hand, true)
	}
	if !bs.takeNode(key, s) {
		bs.free(s)
	}
	bs.r.nodes.remove(bs.mem, key)
}

// put stores the edited listpack lp at s. It allocates a new block if editing has moved lp out of the old one.
func (bs blocks) put(s *slot, lp []byte) {
	r := s.ref()
	old := bs.mem.h.Space().Bytes(r, 1)
	if &lp[0] == &old[0] {
		return
	}
	n := bs.mem.copyOf(lp)
	bs.mem.free(r)
	bs.moved(s, n)
}

// resize moves the listpack at s, which is not compressed, into a block of size bytes.
func (bs blocks) resize(s *slot, size int) []byte {
	old := s.ref()
	n := bs.mem.alloc(size)
	copy(bs.mem.h.Space().Bytes(n, size), bs.mem.list(old))
	bs.mem.free(old)
	bs.moved(s, n)
	return bs.mem.block(n)
}

// moved notes that the block at s is now n.
func (bs blocks) moved(s *slot, n offheap.Ref) {
	if bs.r.tail == s.ref() {
		bs.r.tail = n
	}
	*s = s.withRef(n)
}

func (s Stream) blocks() blocks { return blocks{s.arena(), s.r} }

// arena allocates the blocks of one stream and adds up their sizes. Trees and lists
// of names need nothing else of the stream.
type arena struct {
	h     *offheap.Heap
	bytes *uint64 // in the stream's root
}

func (a arena) alloc(n int) offheap.Ref {
	*a.bytes += uint64(offheap.RoundUp(n))
	return a.h.Alloc(n, offheap.Values)
}

// copyOf returns a new block with the bytes of b.
func (a arena) copyOf(b []byte) offheap.Ref {
	r := a.alloc(len(b))
	copy(a.h.Space().Bytes(r, len(b)), b)
	return r
}

func (a arena) free(r offheap.Ref) {
	*a.bytes -= uint64(a.h.Size(r))
	a.h.Free(r, offheap.Values)
}

// block is a view of a whole block, to read the listpack in it or to change it.
func (a arena) block(r offheap.Ref) []byte { return a.h.Space().Bytes(r, a.h.Size(r)) }

// list is a view of the listpack in a block, to be read.
func (a arena) list(r offheap.Ref) []byte {
	n := listpack.Bytes(a.h.Space().Bytes(r, listpack.HeaderSize))
	return a.h.Space().Bytes(r, n)
}

func (s Stream) arena() arena { return arena{s.h, &s.r.bytes} }
