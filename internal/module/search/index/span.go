package index

import (
	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Span is a run of the entries of a tree. A document occurs once for each of its numbers.
type Span struct {
	Len int

	snapshot *Snapshot
	tree     *btree.Tree
	key, end uint64 // the range of tree keys, [key, end)
	member   []byte // document key of the first entry, to break ties in key
	rank     int    // position of the first entry in the tree
	pauses   int    // snapshot.pauses when rank and Len were computed
}

// locate finds the entries in the tree as it is now.
func (s *Span) locate() {
	s.pauses, s.Len = s.snapshot.pauses, 0
	h := s.snapshot.Heap
	if s.tree.Len() > 0 {
		s.rank = s.tree.Rank(h, s.key, s.member)
		s.Len = max(0, s.tree.Below(h, s.end)-s.rank)
	}
}

// Docs yields the documents in the order of their numbers. The snapshot may pause meanwhile. From its first pause on,
// it may yield documents that the snapshot lacks, and miss those of Snapshot.Retired.
func (s Span) Docs(yield func(Doc) bool) {
	var c btree.Cursor
	var refs [32]offheap.Ref
	h := s.snapshot.Heap
	for first := true; ; first = false {
		moved := s.pauses != s.snapshot.pauses
		if moved {
			s.locate()
		}
		if s.Len == 0 {
			return
		}
		if first || moved {
			c.Seek(h, s.tree, s.rank)
		}

		batch := refs[:c.Forward(h, refs[:min(s.Len, len(refs))])]
		s.Len -= len(batch)
		if s.Len > 0 {
			key, next := c.Peek()
			s.key, s.member = key, dict.At(h, next).Key()
		}
		for _, r := range batch {
			dict.PrefetchRef(h, r)
		}
		for _, r := range batch {
			if !yield(s.snapshot.Docs.at(r)) {
				return
			}
		}
		if s.Len == 0 {
			return
		}
	}
}
