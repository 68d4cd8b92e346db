package offheap

import (
	"math"
	"sync"
)

// The last slab of a class is half empty on average. Values of mixed sizes use dozens of classes in each of dozens of
// heaps, and that slack would add up to many megabytes. So a heap takes its first blocks of a class from slabs that all
// heaps share, under a lock. It gets slabs of its own once it needs so many that one more hardly counts.
//
// Alloc shares no slabs of the fine classes: commands on such small blocks are too fast to pay for a lock.

const (
	sharedID      = math.MaxUint16 - 1 // the heap ID of shared slabs
	sharedSlabs   = 32                 // how many slabs of a class a heap may fill before it gets its own
	sharedStripes = 8                  // number of locks; neighbouring classes use different locks
)

// sharedHeap has the shared slabs of some classes. Its blocks count as used in the heaps that ask for them.
type sharedHeap struct {
	mu   sync.Mutex
	heap Heap
}

type sharedHeaps [sharedStripes]sharedHeap

// ShareSlabs makes h take its first blocks of each size from slabs that it shares with other heaps. Used is then exact
// only as a sum over these heaps, because a shared block counts against the heap that frees it. Call it before h is
// used.
func (h *Heap) ShareSlabs() { h.shares = true }

// lock locks and returns the heap with the shared slabs of class ci.
func (all *sharedHeaps) lock(ci int) *sharedHeap {
	shared := &all[ci%sharedStripes]
	shared.mu.Lock()
	return shared
}

// prefersShared reports whether h has so few blocks of class ci that it should do without a new slab.
func (h *Heap) prefersShared(ci int) bool {
	c := &classes[ci]
	return h.shares && h.shared[ci]*c.size < sharedSlabs*c.pages<<pageShift
}

func (h *Heap) allocShared(ci int, p Purpose) Ref {
	size := int(classes[ci].size)
	h.shared[ci]++
	h.count(p, int64(size))
	shared := h.space.shared.lock(ci)
	defer shared.mu.Unlock()
	return shared.heap.alloc(size, p, maxClass)
}

// freeShared frees block r of the shared slab sp.
func (h *Heap) freeShared(r Ref, sp *span, p Purpose) {
	h.shared[sp.class] -= min(h.shared[sp.class], 1)
	h.countStray(h, p, sp.blockSize()) // not h.used, because another heap may have allocated the block
	shared := h.space.shared.lock(int(sp.class))
	defer shared.mu.Unlock()
	shared.heap.Free(r, p)
}

// drains reports whether defragmentation should empty the shared slab sp, whose index is i. The slab that is being
// filled stays.
func (all *sharedHeaps) drains(i uint32, sp *span) bool {
	shared := all.lock(int(sp.class))
	defer shared.mu.Unlock()
	return shared.heap.partial[sp.class].head != i && sp.sparse()
}

// trim frees the empty slabs that the shared heaps keep.
func (all *sharedHeaps) trim() {
	for ci := range sharedStripes {
		shared := all.lock(ci)
		shared.heap.ReleaseKept()
		shared.mu.Unlock()
	}
}
