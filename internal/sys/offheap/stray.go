package offheap

import "sync/atomic"

// strays is a heap's remote-free list. RENAME moves a value to another partition without moving its blocks, so a block
// may be freed by a heap that did not allocate it. Such a stray waits on this stack, linked through its first word,
// until its own heap needs memory or is asked to take it back. Any goroutine may push. Only the heap's owner pops, and
// it takes the whole stack at once, so there is no ABA problem.
//
//	top ──► [ next ref 40 bits | purpose 8 bits ] ──► …
type strays struct {
	top   atomic.Uint64
	taken atomic.Uint64 // popped blocks that are not freed yet; only the owner changes it
	bytes [purposes]atomic.Int64
}

// takeBack is how many remotely freed blocks a heap reclaims before it allocates a new slab.
const takeBack = 256

// enlist registers h, so that other heaps can return its blocks.
func (s *Space) enlist(h *Heap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.heaps) <= int(h.id) {
		s.heaps = append(s.heaps, nil)
	}
	s.heaps[h.id] = h
}

// stray pushes block r of span sp, allocated for p, onto the remote-free stack of the heap that allocated it.
func (h *Heap) stray(r Ref, sp *span, p Purpose) {
	owner := h.space.heaps[sp.heap]
	h.countStray(owner, p, sp.blockSize())
	stack := &owner.strays
	word := (*uint64)(h.Ptr(r))
	for {
		head := stack.top.Load()
		*word = head | uint64(p)<<RefBits
		if stack.top.CompareAndSwap(head, uint64(r)) {
			return
		}
	}
}

// TakeBack frees up to n blocks of h that others have freed.
func (h *Heap) TakeBack(n int) {
	account := h.Account
	h.Account = nil // those who have freed the blocks have been credited
	defer func() { h.Account = account }()
	st := &h.strays
	next := st.taken.Load()
	if next == 0 {
		next = st.top.Swap(0)
	}
	for ; n > 0 && next != 0; n-- {
		r := Ref(next)
		word := *(*uint64)(h.space.Ptr(r))
		p := Purpose(word >> RefBits)
		size := h.space.span(h.space.spanOf(r)).blockSize()
		st.bytes[p].Add(-size)
		h.Free(r, p)
		next = word & (1<<RefBits - 1)
		if next == 0 {
			next = st.top.Swap(0)
		}
	}
	st.taken.Store(next)
}

// Strays reports whether blocks of h that other heaps have freed are waiting for TakeBack.
func (h *Heap) Strays() bool { return h.strays.taken.Load() != 0 || h.strays.top.Load() != 0 }

// blockSize is the number of bytes of each block of sp.
func (sp *span) blockSize() int64 {
	if sp.state == spanLarge {
		return int64(sp.pages) << pageShift
	}
	return int64(classes[sp.class].size)
}
