package offheap

// Mover defragments a heap. Blocks have no header, so the heap cannot know who refers
// to one. Instead the owners of the blocks walk their structures, offer each block to
// Move and store the Ref that it returns.
//
// A block of a sparse slab moves to the slab that Alloc fills next. So after every block
// has been offered once, each slab of a class is either dense or empty, except for one. A
// second pass replaces that one by a slab that just fits. Blocks above MaxSlab never move,
// except for strings below PinMin.
type Mover struct {
	// Heap receives the blocks that move. The caller must own it.
	Heap *Heap
	// Budget is the work left in this slice. Each block that is offered takes one unit,
	// and a block that moves takes more, by its size.
	Budget int

	Moved, Stayed int64 // numbers of blocks moved and left in place
	Gained        int64 // bytes of slabs that became free, roughly
}

// A move costs moveCost units of the budget, and one more for every moveBytes.
const (
	moveCost  = 1
	moveBytes = 512
)

// Spent reports whether the budget is used up. Move works regardless.
func (m *Mover) Spent() bool { return m.Budget <= 0 }

// Move relocates block r, which was allocated for p, if that reduces fragmentation. It returns the block's current ref;
// if that differs, r and all views of it are invalid. The block keeps its size.
func (m *Mover) Move(r Ref, p Purpose) Ref {
	if !m.Wants(r) {
		return r
	}
	return m.Relocate(r, p)
}

// Wants and Relocate are the two halves of Move, for owners that have to search for the
// references to a block before it moves.
func (m *Mover) Wants(r Ref) bool {
	m.Budget--
	if m.Heap.drains(m.Heap.space.spanOf(r)) {
		return true
	}
	m.Stayed++
	return false
}

// Relocate moves block r, for which Wants has just returned true.
func (m *Mover) Relocate(r Ref, p Purpose) Ref {
	h := m.Heap
	i := h.space.spanOf(r)
	sp := h.space.span(i)
	size := int(sp.blockSize())
	if h.partial[sp.class].head == i {
		h.addSlab(int(sp.class), sp.pagesNeeded())
		m.Gained -= int64(sp.pagesNeeded()) << pageShift
	}
	switch {
	case sp.heap != h.id && sp.heap != sharedID: // the slab becomes free later, when its heap takes back its strays
		m.Gained += int64(sp.pages) << pageShift / int64(sp.used)
	case sp.used == 1:
		m.Gained += int64(sp.pages) << pageShift
	}
	to := h.alloc(size, p, maxClass)
	copy(h.space.Bytes(to, size), h.space.Bytes(r, size))
	h.Free(r, p)
	m.Moved++
	m.Budget -= moveCost + size/moveBytes
	return to
}

// drains reports whether the blocks of span i should leave it.
func (h *Heap) drains(i uint32) bool {
	sp := h.space.span(i)
	switch {
	case sp.state != spanSlab:
		return false
	case sp.heap == sharedID:
		return h.space.shared.drains(i, sp)
	case sp.heap != h.id:
		// The value was renamed into this partition. The slab's heap may be changing the count,
		// which is only a hint here. These moves need new slabs, so they must gain more.
		return 4*int(sp.used) <= 3*int(sp.blocks)
	case h.partial[sp.class].head == i:
		return sp.next == 0 && sp.pagesNeeded() < sp.pages
	}
	return sp.sparse()
}

// sparse reports whether more than a sixteenth of the slab's blocks are free.
func (sp *span) sparse() bool { return 16*int(sp.used) < 15*int(sp.blocks) }

// pagesNeeded is the length of the shortest slab that holds the blocks in use of sp.
func (sp *span) pagesNeeded() uint32 {
	return (uint32(sp.used)*classes[sp.class].size + pageSize - 1) >> pageShift
}
