package series

import (
	"slices"

	"sigrun/internal/sys/offheap"
)

// Snapshot is the samples of a series at one moment. It shares the chunks with the series, and has its own copy of the
// directory and the tail. Reading it needs no lock.
type Snapshot struct {
	View
	root    offheap.Ref
	retired []offheap.Ref // chunks that only the snapshot still has
}

// Freeze returns a snapshot. Until its release, the heap's Saving must return it for the address of s.Ref, and s must
// not be freed or defragmented.
func (s Series) Freeze() *Snapshot {
	v := s.View()
	v.chunks = slices.Clone(v.chunks)
	v.tail = slices.Clone(v.tail)
	s.frozen = true
	return &Snapshot{View: v, root: s.Ref}
}

// adopt takes over a chunk that the series has dropped, if it is a part of the snapshot.
func (p *Snapshot) adopt(c Chunk) bool {
	if !contains(p.chunks, c) {
		return false
	}
	p.retired = append(p.retired, c.ref())
	return true
}

// Release ends the snapshot, frees up to n of its blocks, and reports whether none is left. The caller holds the lock
// of the series, which is in h.
func (p *Snapshot) Release(h *offheap.Heap, n int) (done bool) {
	At(h, p.root).frozen = false
	for ; n > 0 && len(p.retired) > 0; n-- {
		h.Free(p.retired[0], offheap.Values)
		p.retired = p.retired[1:]
	}
	return len(p.retired) == 0
}
