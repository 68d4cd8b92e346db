package offheap

import (
	"math"
	"sync"
)

// A piece is something that is saved and loaded whole, such as one element of a collection, and so exists more than
// once for a moment. The Space keeps track of the largest, because the data has to leave room for its copies.
//
// Every large block of a partition is a piece, unless it comes from AllocString or AllocArray.

// PieceUnit is the size in bytes below which a piece is not tracked, and to whose multiples the others are rounded.
const PieceUnit = 1 << 20

// KeyWeight is how many times the length of a key counts, since a key is copied more often than an element.
const KeyWeight = 2

// pieces is a multiset of sizes.
type pieces struct {
	mu      sync.Mutex
	count   map[int64]int
	largest int64
	changed func(largest int64)
}

// WatchPieces makes s call changed, which must not block or allocate from s, with each new size of the largest piece.
func (s *Space) WatchPieces(changed func(largest int64)) {
	s.pieces.mu.Lock()
	defer s.pieces.mu.Unlock()
	s.pieces.changed = changed
	changed(s.pieces.largest)
}

// CountPiece counts n more pieces of that size, or fewer if n is negative. It is for pieces that are no single block.
func (s *Space) CountPiece(size int64, n int) {
	size = roundPiece(size)
	if size == 0 {
		return
	}
	p := &s.pieces
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.count == nil {
		p.count = map[int64]int{}
	}
	p.count[size] += n
	largest := max(p.largest, size)
	if p.count[size] == 0 {
		delete(p.count, size)
		largest = 0
		for other := range p.count {
			largest = max(largest, other)
		}
	}
	if largest != p.largest && p.changed != nil {
		p.changed(largest)
	}
	p.largest = largest
}

func roundPiece(size int64) int64 {
	if size < PieceUnit {
		return 0
	}
	return (size + PieceUnit/2) / PieceUnit * PieceUnit
}

// ResizePiece is CountPiece for a piece in h that grows or shrinks, from 0 if it is new and to 0 if it is freed.
func (h *Heap) ResizePiece(from, to int) {
	if roundPiece(int64(from)) != roundPiece(int64(to)) && !h.private() {
		h.Account.NotePiece(int64(to))
		h.space.CountPiece(int64(to), 1)
		h.space.CountPiece(int64(from), -1)
	}
}

// private reports whether h comes from NewPrivateHeap, and so holds no stored data.
func (h *Heap) private() bool { return h.id == math.MaxUint16 }

// AllocArray is like Alloc, for a value that is saved and loaded a part at a time.
func (h *Heap) AllocArray(n int) Ref {
	if n <= MaxSlab {
		return h.Alloc(n, Values)
	}
	return h.allocLarge(n, Values)
}

// CloneElement is like Clone, for an element of a collection.
func (h *Heap) CloneElement(b []byte) Ref {
	r := h.Clone(b)
	if len(b) >= PinMin {
		h.markPiece(r, Values)
	}
	return r
}

// markPiece counts the large block r as a piece, until h or another heap frees it.
func (h *Heap) markPiece(r Ref, p Purpose) {
	if h.private() || p != Values && p != Records {
		return
	}
	sp := h.space.span(h.space.spanOf(r))
	sp.weight = 1
	if p == Records {
		sp.weight = KeyWeight
	}
	h.Account.NotePiece(int64(sp.weight) * sp.blockSize())
	h.space.CountPiece(int64(sp.weight)*sp.blockSize(), 1)
}

// unmarkPiece undoes markPiece, if that was called for the block of sp.
func (s *Space) unmarkPiece(sp *span) {
	if sp.weight > 0 {
		s.CountPiece(int64(sp.weight)*sp.blockSize(), -1)
		sp.weight = 0
	}
}
