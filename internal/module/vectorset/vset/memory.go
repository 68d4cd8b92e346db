package vset

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/sys/offheap"
)

// Copy makes a deep copy in h, with the same graph, and returns its root.
func (s *Set) Copy(h *offheap.Heap) offheap.Ref {
	var twin Set
	twin.Create(h, s.Options)
	copy(twin.Matrix(), s.Matrix())
	s.Graph.CopyTo(&twin.Graph)
	for id := range s.Graph.All() {
		twin.Enrol(id, s.Name(id))
		twin.SetAttributes(id, s.Attributes(id))
	}
	return twin.Ref()
}

// FreeSome frees about n elements, and reports whether the whole set is gone. It is good
// for nothing else from the first call on.
func (s *Set) FreeSome(n int) (done bool) {
	s.drop(&s.head.matrix)
	for top, i := s.Graph.Top(), 0; i < min(n, int(top)); i++ {
		if id := top - hnsw.ID(i); s.Graph.Has(id) {
			s.drop(s.word(id, attributesWord))
		}
	}
	return s.Graph.FreeSome(n) && s.head.order.Drop(s.root.Heap, n) && s.root.FreeSome(n, nil)
}

// Defrag offers the blocks of the elements to m, from a rank on, until m is spent. It
// returns the rank to go on from, or 0 at the end.
func (s *Set) Defrag(m *offheap.Mover, rank int) (next int) {
	return s.head.order.Defrag(m, rank, func(r offheap.Ref) offheap.Ref {
		id := s.idOf(r)
		s.Graph.Defrag(m, id)
		if word := s.word(id, attributesWord); *word != 0 {
			*word = m.Move(*word, offheap.Values)
		}
		if m.Wants(r) {
			var p dict.Pos
			s.root.Dict().Find(m.Heap, dict.Hash(s.Name(id)), s.Name(id), &p)
			r = m.Relocate(r, offheap.Values)
			p.SetRef(r)
			*s.word(id, nameWord) = r
		}
		return r
	})
}
