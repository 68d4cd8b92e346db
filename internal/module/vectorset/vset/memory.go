package vset

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/sys/offheap"
)

// Size is the number of bytes in all blocks.
func (s *Set) Size() int {
	h := s.root.Heap
	names := s.root.Dict().TableBytes(h) + s.head.order.Bytes()
	size := h.Size(s.root.Ref) + s.root.Bytes() + names + int(s.Graph.Bytes())
	if s.head.matrix != 0 {
		size += h.Size(s.head.matrix)
	}
	return size
}

// SizeError returns by how much Size is too low, because it estimates a large table.
func (s *Set) SizeError() int { return s.root.Dict().TableError(s.root.Heap) }

// LargestElement returns about how many bytes the element with the longest name or attributes takes.
func (s *Set) LargestElement() int {
	return int(s.Graph.Bytes())/max(s.Len(), 1) + s.root.Dict().LargestBlock()
}

// track adds a new record to the size of the set, and returns it.
func (s *Set) track(r offheap.Ref) offheap.Ref {
	s.root.AddBytes(s.root.Heap.Size(r))
	return r
}

// free frees the tracked block that *r refers to, if any, and clears the reference.
func (s *Set) free(r *offheap.Ref) {
	if *r != 0 {
		s.root.AddBytes(-s.root.Heap.Size(*r))
		s.root.Heap.Free(*r, offheap.Values)
		*r = 0
	}
}

// Copy makes a deep copy in h, with the same IDs and links, and returns its root.
func (s *Set) Copy(h *offheap.Heap) offheap.Ref {
	var clone Set
	clone.Create(h, s.Options)
	copy(clone.Matrix(), s.Matrix())
	s.Graph.CopyTo(&clone.Graph)
	for id := range s.Graph.All() {
		clone.AddName(id, s.Name(id))
		clone.SetAttributes(id, s.Attributes(id))
	}
	return clone.Ref()
}

// Effort estimates the work of freeing the set, in the units of FreeSome.
func (s *Set) Effort() int { return s.Len() }

// FreeSome frees about n elements, and reports whether the whole set is gone. After the first call, FreeSome is the
// only valid operation.
func (s *Set) FreeSome(n int) (done bool) {
	if s.head.matrix != 0 {
		s.root.Heap.Free(s.head.matrix, offheap.Values)
		s.head.matrix = 0
	}

	// Only the nodes refer to attributes, so those go first, for the IDs that the graph is about to free.
	top := s.Graph.Top()
	for i := range min(n, int(top)) {
		if id := top - hnsw.ID(i); s.Graph.Has(id) {
			s.free(s.word(id, attributesWord))
		}
	}

	if !s.Graph.FreeSome(n) {
		return false
	}
	if !s.head.order.Drop(s.root.Heap, n) {
		return false
	}
	return s.root.FreeSome(n, nil)
}

// Defrag lets m relocate the blocks of the elements, in name order from the given rank, until m's budget is spent. It
// returns the rank to resume from.
func (s *Set) Defrag(m *offheap.Mover, rank int) (next int, done bool) {
	next = s.head.order.Defrag(m, rank, func(record offheap.Ref) offheap.Ref { return s.defragElement(m, record) })
	return next, next == 0
}

// defragElement lets m relocate the blocks of one element. It returns the new location of the name's record, for the
// tree.
func (s *Set) defragElement(m *offheap.Mover, record offheap.Ref) offheap.Ref {
	id := s.idOf(record)
	s.Graph.Defrag(m, id)
	if attributes := s.word(id, attributesWord); *attributes != 0 {
		*attributes = m.Move(*attributes, offheap.Values)
	}
	if !m.Wants(record) {
		return record
	}

	var p dict.Pos
	name := s.Name(id)
	s.root.Dict().Find(m.Heap, dict.Hash(name), name, &p)
	record = m.Relocate(record, offheap.Values)
	p.SetRef(record)
	*s.word(id, nameWord) = record
	return record
}
