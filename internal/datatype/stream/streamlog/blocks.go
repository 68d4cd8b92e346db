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

// addBlock adds a copy of the listpack lp behind all other blocks.
func (bs blocks) addBlock(key ID, lp []byte) {
	r := bs.mem.alloc(len(lp))
	copy(bs.mem.h.Space().Bytes(r, len(lp)), lp)
	bs.r.nodes.insert(bs.mem, 1, key)[0] = uint64(r)
}

// removeNode removes a block with all its entries.
func (bs blocks) removeNode(key ID) {
	words, _ := bs.r.nodes.find(bs.mem, key)
	r := offheap.Ref(words[0])
	if r == bs.r.tail {
		bs.r.tail = 0
	}
	if !bs.takeNode(key, r) {
		bs.mem.free(r)
	}
	bs.r.nodes.remove(bs.mem, key)
}

// put stores the edited listpack lp at slot. It allocates a new block if editing has moved lp out of the old one.
func (bs blocks) put(slot *uint64, lp []byte) {
	r := offheap.Ref(*slot)
	old := bs.mem.h.Space().Bytes(r, 1)
	if &lp[0] == &old[0] {
		return
	}
	n := bs.mem.alloc(len(lp))
	copy(bs.mem.h.Space().Bytes(n, len(lp)), lp)
	bs.mem.free(r)
	bs.moved(slot, n)
}

// resize moves the listpack at slot into a block of size bytes.
func (bs blocks) resize(slot *uint64, size int) []byte {
	old := offheap.Ref(*slot)
	n := bs.mem.alloc(size)
	copy(bs.mem.h.Space().Bytes(n, size), bs.mem.list(old))
	bs.mem.free(old)
	bs.moved(slot, n)
	return bs.mem.block(n)
}

// moved notes that the block at slot is now n.
func (bs blocks) moved(slot *uint64, n offheap.Ref) {
	if bs.r.tail == offheap.Ref(*slot) {
		bs.r.tail = n
	}
	*slot = uint64(n)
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
