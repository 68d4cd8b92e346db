package streamlog

import (
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// Any block of entries may be compressed (see package nodecodec), except the one that root.tail points to. The rest of
// this package gets at the entries through blocks.read or blocks.removeFrom.

// slot is the word that the tree of blocks has for each block. From the lowest bit on, it holds the block's ref, its
// nodecodec.State, and for a compressed block the number of live entries. So trimming need not decode what it drops.
type slot uint64

const (
	stateShift   = offheap.RefBits
	stateMask    = 1<<nodecodec.StateBits - 1
	entriesShift = stateShift + nodecodec.StateBits
)

// slotIn returns the slot among the words of an entry of the tree.
func slotIn(words []uint64) *slot { return (*slot)(&words[0]) }

func (s slot) ref() offheap.Ref { return offheap.Ref(s & (1<<offheap.RefBits - 1)) }

func (s slot) state() nodecodec.State { return nodecodec.State(s >> stateShift & stateMask) }

func (s slot) compressed() bool { return s.state() == nodecodec.Compressed }

func (s slot) withRef(r offheap.Ref) slot { return s&^(1<<offheap.RefBits-1) | slot(r) }

func (s slot) withState(state nodecodec.State) slot {
	return s&^(stateMask<<stateShift) | slot(state)<<stateShift
}

// read returns the listpack at s, and notes the access. The bytes must not be changed, and are valid until the stream's
// next change, or until another compressed node of the heap is read.
func (bs blocks) read(s *slot) []byte {
	switch s.state() {
	case nodecodec.Idle:
		*s = s.withState(nodecodec.Used)
	case nodecodec.Compressed:
		if lp, ok := nodecodec.Read(bs.mem.h, s.ref(), &bs.r.compression); ok {
			return lp
		}
		bs.makeWritable(s)
	}
	return bs.mem.list(s.ref())
}

// removeFrom calls edit to mark entries of the block at s as deleted. edit gets the whole block, in which positions in
// the listpack are still valid, and returns how many entries it has marked.
func (bs blocks) removeFrom(key ID, s *slot, edit func(lp []byte) (removed int64)) {
	var removal nodecodec.Edit
	if s.compressed() {
		removal = nodecodec.BeginEdit(bs.mem.h, s.ref(), &bs.r.compression)
	}
	bs.shieldNode(key, *s) // first, so that the snapshot gets the compressed form
	bs.makeWritable(s)
	lp := bs.mem.block(s.ref())
	removed := edit(lp)
	bs.put(s, addCounts(lp, -removed, removed))
	if removal.NeedsEnd() {
		removal.End(bs.mem.h, blockChain{bs}, positionOf(key))
	}
}

// makeWritable expands the block at s if it is compressed, and marks it as used.
func (bs blocks) makeWritable(s *slot) {
	r := s.ref()
	if s.compressed() {
		bs.countFrame(r, -1)
		r = nodecodec.Expand(bs.mem.h, r, bs.mem.copyOf)
	}
	*s = slot(r)
}

// withEntries calls use with the listpack at s, which is valid until use returns. It does not count as an access.
func (bs blocks) withEntries(s slot, use func(lp []byte)) {
	if s.compressed() {
		nodecodec.With(bs.mem.h, s.ref(), use)
	} else {
		use(bs.mem.list(s.ref()))
	}
}

// entries returns the number of live entries in the block at s.
func (bs blocks) entries(s slot) int64 {
	if s.compressed() {
		return int64(s >> entriesShift)
	}
	n, _ := counts(bs.mem.list(s.ref()))
	return n
}

// storeFrame returns the slot of a new compressed block with that many live entries.
func (bs blocks) storeFrame(f codec.Frame, entries int64) slot {
	r := nodecodec.Store(bs.mem.h, f)
	bs.countFrame(r, 1)
	return slot(r).withState(nodecodec.Compressed) | slot(entries)<<entriesShift
}

// copyBlock returns the slot of a copy of the block at s, which belongs to the stream from.
func (bs blocks) copyBlock(from blocks, s slot) slot {
	if s.compressed() {
		return bs.storeFrame(nodecodec.Frame(from.mem.h, s.ref()), from.entries(s))
	}
	return slot(bs.mem.copyOf(from.mem.list(s.ref())))
}

// free frees the block at s, which may be compressed.
func (bs blocks) free(s slot) {
	if s.compressed() {
		bs.countFrame(s.ref(), -1)
		nodecodec.Free(bs.mem.h, s.ref())
	} else {
		bs.mem.free(s.ref())
	}
}

// countFrame adds the compressed block r to the root's totals if sign is 1, and subtracts it if sign is -1.
func (bs blocks) countFrame(r offheap.Ref, sign int64) {
	bs.r.bytes += uint64(sign * int64(bs.mem.h.Size(r)))
	bs.r.compression.Saved += sign * nodecodec.Saved(bs.mem.h, r)
}

// forgetTail makes the next Append look the last block up again, if that is block r.
func (bs blocks) forgetTail(r offheap.Ref) {
	if bs.r.tail == r {
		bs.r.tail = 0
	}
}

// Chain returns the blocks of entries, for compressing them.
func (s Stream) Chain() nodecodec.Chain { return blockChain{s.blocks()} }

// blockChain implements nodecodec.Chain. A position is the key of a block, which is never zero.
type blockChain struct{ blocks blocks }

func positionOf(key ID) nodecodec.Position { return nodecodec.Position{key.Ms, key.Seq} }

func keyOf(p nodecodec.Position) ID { return ID{p[0], p[1]} }

func positionAt(c cursor) nodecodec.Position {
	if !c.ok() {
		return nodecodec.Position{}
	}
	return positionOf(c.id())
}

func (c blockChain) at(p nodecodec.Position) *slot { return c.blocks.find(keyOf(p)) }

// Len implements nodecodec.Chain.
func (c blockChain) Len() int { return int(c.blocks.r.nodes.count) }

// PlainSize implements nodecodec.Chain.
func (c blockChain) PlainSize() int { return int(c.blocks.r.bytes) + int(c.blocks.r.compression.Saved) }

// Status implements nodecodec.Chain.
func (c blockChain) Status() *nodecodec.Status { return &c.blocks.r.compression }

// End implements nodecodec.Chain.
func (c blockChain) End(back bool) nodecodec.Position {
	if back {
		return positionAt(c.blocks.r.nodes.seekBack(c.blocks.mem, MaxID))
	}
	return positionAt(c.blocks.r.nodes.seek(c.blocks.mem, ID{}))
}

// Beside implements nodecodec.Chain.
func (c blockChain) Beside(p nodecodec.Position, back bool) nodecodec.Position {
	at := c.blocks.r.nodes.seek(c.blocks.mem, keyOf(p))
	if back {
		at.prev()
	} else {
		at.next()
	}
	return positionAt(at)
}

// Node implements nodecodec.Chain.
func (c blockChain) Node(p nodecodec.Position) nodecodec.Node {
	s := *c.at(p)
	if s.compressed() {
		return nodecodec.CompressedNode(c.blocks.mem.h, s.ref())
	}
	return nodecodec.Node{State: s.state(), Plain: c.blocks.mem.list(s.ref())}
}

// Mark implements nodecodec.Chain.
func (c blockChain) Mark(p nodecodec.Position, state nodecodec.State) {
	s := c.at(p)
	c.blocks.forgetTail(s.ref()) // appending through root.tail would not reset the state
	*s = s.withState(state)
}

// Compress implements nodecodec.Chain.
func (c blockChain) Compress(p nodecodec.Position, f codec.Frame) {
	s := c.at(p)
	old := *s
	*s = c.blocks.storeFrame(f, c.blocks.entries(old))
	c.blocks.forgetTail(old.ref())
	c.blocks.free(old)
}

// Expand implements nodecodec.Chain.
func (c blockChain) Expand(p nodecodec.Position) { c.blocks.makeWritable(c.at(p)) }
