package series

import "sigrun/internal/sys/offheap"

// arrays returns the blocks of the root's arrays. An empty array has the Ref 0.
func (s Series) arrays() [7]*offheap.Ref {
	return [...]*offheap.Ref{
		&s.tail.ref, &s.rules.ref, &s.chunks.ref, &s.labels.ref, &s.source.ref, &s.destinations.ref, &s.summaries.ref,
	}
}

// Size is the number of bytes in all blocks.
func (s Series) Size() int {
	n := s.heap.Size(s.Ref) + s.chunkBytes
	for _, r := range s.arrays() {
		if *r != 0 {
			n += s.heap.Size(*r)
		}
	}
	return n
}

// Effort estimates the cost of freeing s, in blocks.
func (s Series) Effort() int {
	const otherBlocks = 3 // the root, the directory and the tail
	return s.chunks.len + otherBlocks
}

// FreeSome frees about n blocks and reports whether none is left. After the first call, FreeSome is the only valid
// operation.
func (s Series) FreeSome(n int) (done bool) {
	keep := max(0, s.chunks.len-n)
	s.copyForViews(s.chunks.all(s.heap)[keep:])
	for _, c := range s.chunks.all(s.heap)[keep:] {
		s.heap.Free(c.ref(), offheap.Values)
	}
	s.chunks.len = keep
	if keep > 0 {
		return false
	}

	for _, r := range s.arrays() {
		if *r != 0 {
			s.heap.Free(*r, offheap.Values)
		}
	}
	s.heap.Free(s.Ref, offheap.Values)
	return true
}

// Copy makes a copy in h that has no rules and no source, and returns its Ref.
func (s Series) Copy(h *offheap.Heap) offheap.Ref {
	twin := New(h, s.options, s.Labels())
	twin.last = s.last
	twin.stored = s.stored
	twin.untrimmed = s.untrimmed
	twin.tail.set(h, s.tail.all(s.heap))
	twin.chunks.set(h, s.chunks.all(s.heap))

	chunks := twin.chunks.all(h)
	for i, c := range chunks {
		encoded := c.bytes(s.heap.Space())
		chunks[i].setRef(twin.allocChunk(encoded))
	}
	return twin.Ref
}

// Defrag lets m relocate all blocks but the root, until m's budget is spent. from and next are chunk indexes.
func (s Series) Defrag(m *offheap.Mover, from int) (next int, done bool) {
	for _, r := range s.arrays() {
		if from == 0 && *r != 0 {
			*r = m.Move(*r, offheap.Values)
		}
	}

	if len(s.loans()) > 0 { // detached views refer to the chunks, so they must not move
		return 0, true
	}
	chunks := s.chunks.all(s.heap)
	for i := from; i < len(chunks); i++ {
		chunks[i].setRef(m.Move(chunks[i].ref(), offheap.Values))
		if m.Spent() {
			return i + 1, false
		}
	}
	return 0, true
}

func (s Series) allocChunk(encoded []byte) offheap.Ref {
	r := s.heap.Alloc(len(encoded), offheap.Values)
	copy(s.heap.Space().Bytes(r, len(encoded)), encoded)
	s.chunkBytes += s.heap.Size(r)
	return r
}

// freeChunk frees c, or leaves that to a snapshot that still reads it.
func (s Series) freeChunk(c Chunk) {
	s.chunkBytes -= s.heap.Size(c.ref())
	if s.frozen {
		snapshot := s.heap.Saving(s.heap.Ptr(s.Ref)).(*Snapshot)
		if snapshot.adopt(c) {
			return
		}
	}
	s.heap.Free(c.ref(), offheap.Values)
}
