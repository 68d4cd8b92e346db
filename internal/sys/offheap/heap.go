package offheap

import (
	"math"
	"slices"
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/invariant"
)

// Heap allocates blocks for one partition. Its methods must not be called
// concurrently, except Used and UsedFor.
type Heap struct {
	space   *Space
	partial [classCount]list   // spans with a free block
	slabs   [classCount]uint32 // number of slabs per class
	shared  [classCount]uint32 // approximate number of this heap's blocks in shared slabs, per class
	shares  bool               // see ShareSlabs
	id      uint16
	lazy    bool                   // postpone is set; this shares a cache line with id
	kept    [keptSlabs]uint32      // the spans that became empty last, newest first; 0 for none
	used    [purposes]atomic.Int64 // bytes of blocks; written by the owner only
	Account *Account               // pays from now on; may be nil; used only by the heap's owner
	Batch   *Batch                 // if set, batches the changes to Account; used only by the heap's owner
	pages   int64                  // pages in this heap's spans; exact only for a private heap
	strays  strays                 // blocks that other heaps freed

	// Guard, if set, is called before a change to block r of a structure that a snapshot is saving. Only the heap's
	// owner may use this field.
	Guard func(structure unsafe.Pointer, r Ref)

	// Saving, if set, returns the snapshot state of a frozen structure, in which writers preserve old contents. Only
	// the heap's owner may use this field.
	Saving func(structure unsafe.Pointer) any

	// DecodedNodes belongs to the code that reads the heap's compressed nodes. Only the heap's owner may use it.
	DecodedNodes any
	// EditedAudience is like DecodedNodes. It is the codec.Audience of the value whose nodes are being changed.
	EditedAudience uint64
	// Peeking is like DecodedNodes. While it is set, reading a node is no use of it.
	Peeking bool

	postpone func(r Ref, p Purpose) bool
}

// NewHeap returns an empty heap. Call it before any blocks are freed concurrently. id must be unique in s.
func NewHeap(s *Space, id uint16) *Heap {
	h := &Heap{space: s, id: id}
	s.enlist(h)
	return h
}

// NewPrivateHeap returns a heap whose blocks no other heap frees, and that frees none of
// theirs. Any number of them may be made at any time.
func NewPrivateHeap(s *Space) *Heap { return &Heap{space: s, id: math.MaxUint16} }

// PostponeFrees makes Free ask postpone first. If that returns true, the block stays as it is, and the owner of h has
// to free it again later.
func (h *Heap) PostponeFrees(postpone func(r Ref, p Purpose) bool) {
	h.postpone, h.lazy = postpone, true
}

// Space is the range that h allocates from.
func (h *Heap) Space() *Space { return h.space }

// Ptr is the address of block r.
func (h *Heap) Ptr(r Ref) unsafe.Pointer { return h.space.Ptr(r) }

// Used is the number of bytes in blocks, rounded up to their classes.
func (h *Heap) Used() (n int64) {
	for i := range h.used {
		n += h.UsedFor(Purpose(i))
	}
	return n
}

// UsedFor is the part of Used that serves p.
func (h *Heap) UsedFor(p Purpose) int64 { return h.used[p].Load() - h.strays.bytes[p].Load() }

// Slack is the number of free bytes in the spans of a private heap. Only its owner may ask.
func (h *Heap) Slack() int64 { return h.pages<<pageShift - h.Used() }

func (h *Heap) count(p Purpose, n int64) {
	v := h.used[p].Load() + n // only the owner writes: no atomic addition needed
	if v < 0 {
		invariant.Failf("more memory freed than allocated for %s", PurposeNames[p])
	}
	h.used[p].Store(v)
	h.charge(n)
}

// Alloc returns a block of at least n bytes. Its contents are undefined.
func (h *Heap) Alloc(n int, p Purpose) Ref { return h.alloc(n, p, MaxSlab) }

// alloc returns a block of at least n bytes: from a slab if n <= inSlab, and otherwise as whole pages. inSlab is
// MaxSlab, or maxClass for a string.
func (h *Heap) alloc(n int, p Purpose, inSlab int) Ref {
	if n > inSlab {
		r := h.allocLarge(n, p)
		h.markPiece(r, p)
		return r
	}
	if n == 0 {
		n = 1
	}
	ci := classOf(n)
	c := &classes[ci]
	i := h.partial[ci].head
	if i == 0 {
		worthLock := n > fineMax || inSlab == maxClass
		if worthLock && h.prefersShared(ci) {
			return h.allocShared(ci, p)
		}
		i = h.newSlab(ci)
	}
	sp := h.space.span(i)
	var index uint32
	if sp.head != 0 {
		index = uint32(sp.head - 1)
	} else {
		index = uint32(sp.fresh)
		sp.fresh++
	}
	off := uintptr(sp.start)<<pageShift + uintptr(index)*uintptr(c.size)
	if sp.head != 0 {
		block := unsafe.Add(h.space.base, off)
		sp.head = *(*uint16)(block)
		if invariant.Enabled {
			checkPoison(unsafe.Slice((*byte)(block), c.size))
		}
	}
	sp.used++
	if sp.used == sp.blocks {
		h.space.unlink(&h.partial[ci], i)
	}
	h.count(p, int64(c.size))
	return Ref(off >> unitShift)
}

func (h *Heap) newSlab(ci int) uint32 {
	if h.Strays() {
		h.TakeBack(takeBack)
		if i := h.partial[ci].head; i != 0 {
			return i
		}
	}
	return h.addSlab(ci, classes[ci].slabPages(h.slabs[ci]))
}

// addSlab makes an empty slab the one from which the next blocks of class ci come.
func (h *Heap) addSlab(ci int, pages uint32) uint32 {
	c := &classes[ci]
	h.slabs[ci]++
	h.pages += int64(pages)
	i := h.space.takeSpan(pages, spanSlab)
	sp := h.space.span(i)
	sp.blocks = uint16(pages << pageShift / c.size)
	sp.class, sp.heap = uint8(ci), h.id
	sp.head, sp.fresh, sp.used = 0, 0, 0
	h.space.push(&h.partial[ci], i)
	return i
}

func (h *Heap) allocLarge(n int, p Purpose) Ref {
	pages := uint32((n + pageSize - 1) >> pageShift)
	i := h.space.takeSpan(pages, spanLarge)
	h.space.span(i).heap = h.id
	h.count(p, int64(pages)<<pageShift)
	h.pages += int64(pages)
	return Ref(uint64(h.space.span(i).start) << refsPage)
}

// Free gives block r, allocated for p, back. All views of it are dead. A block
// that another heap of the space allocated goes back to that one.
func (h *Heap) Free(r Ref, p Purpose) {
	if h.lazy && h.postpone(r, p) {
		return
	}
	i := h.space.spanOf(r)
	sp := h.space.span(i)
	h.space.unmarkPiece(sp)
	if sp.pinnable {
		h.freePinnable(i, p)
		return
	}
	if invariant.Enabled {
		poison(h.space.Bytes(r, min(int(sp.blockSize()), poisoned)))
	}
	if sp.heap != h.id {
		h.freeForeign(r, sp, p)
		return
	}
	if sp.state == spanLarge {
		h.count(p, -int64(sp.pages)<<pageShift)
		h.pages -= int64(sp.pages)
		h.space.giveSpan(i)
		return
	}
	invariant.Assert(sp.state == spanSlab, "a block freed twice")
	c := &classes[sp.class]
	off := uint64(r)<<unitShift - uint64(sp.start)<<pageShift
	index := uint16(off * uint64(c.inverse) >> 32)
	*(*uint16)(h.space.Ptr(r)) = sp.head
	sp.head = index + 1
	if sp.used == sp.blocks {
		h.space.push(&h.partial[sp.class], i)
	}
	sp.used--
	h.count(p, -int64(c.size))
	if sp.used > 0 {
		return
	}
	// The only slab of a fine class stays for a while, because its blocks may come and go. Keeping one of every class
	// would cost more memory than it saves time: tables and values that grow pass through all classes.
	if sp.prev != 0 || sp.next != 0 || c.size > fineMax {
		h.give(i)
	} else {
		h.keep(i)
	}
}

// freeForeign frees block r of span sp, which belongs to another heap or is shared.
func (h *Heap) freeForeign(r Ref, sp *span, p Purpose) {
	if sp.heap == sharedID {
		h.freeShared(r, sp, p)
	} else {
		h.stray(r, sp, p)
	}
}

// keptSlabs is how many empty slabs a heap keeps. A key that comes and goes, such as a job queue, may be the only user
// of that many classes: for its record, its value, and the segment and the directory of its table.
const keptSlabs = 4

// keep caches the empty slab i, and evicts the slab that has been cached longest.
func (h *Heap) keep(i uint32) {
	if slices.Contains(h.kept[:], i) {
		return
	}
	h.giveIfEmpty(h.kept[keptSlabs-1])
	copy(h.kept[1:], h.kept[:])
	h.kept[0] = i
}

// ReleaseKept returns the empty slabs that Free has cached to the space.
func (h *Heap) ReleaseKept() {
	for _, i := range h.kept {
		h.giveIfEmpty(i)
	}
}

// giveIfEmpty returns a kept span to the space, unless it is in use again. i may be 0.
func (h *Heap) giveIfEmpty(i uint32) {
	if i != 0 && h.space.span(i).used == 0 {
		h.give(i)
	}
}

// give returns span i, which is empty, to the space.
func (h *Heap) give(i uint32) {
	if at := slices.Index(h.kept[:], i); at >= 0 {
		h.kept[at] = 0
	}
	ci := h.space.span(i).class
	h.space.unlink(&h.partial[ci], i)
	h.slabs[ci]--
	h.pages -= int64(h.space.span(i).pages)
	h.space.giveSpan(i)
}

// Size is the number of bytes that block r really has.
func (h *Heap) Size(r Ref) int {
	sp := h.space.span(h.space.spanOf(r))
	if sp.state == spanLarge {
		return int(Ref(sp.start+sp.pages)<<refsPage-r) << unitShift // a cloned block may begin inside its span
	}
	return int(classes[sp.class].size)
}

// Trim releases the empty slabs that Free caches, and reclaims all of h's blocks that other heaps have freed.
func (h *Heap) Trim() {
	h.TakeBack(math.MaxInt)
	if h.shares {
		h.space.shared.trim()
	}
	for ci := range h.partial {
		for i := h.partial[ci].head; i != 0; {
			next := h.space.span(i).next
			if h.space.span(i).used == 0 {
				h.give(i)
			}
			i = next
		}
	}
}

// Builds with invariants overwrite freed blocks, so that a use after free fails soon.
const (
	poisonByte = 0xdb
	poisoned   = 64 << 10 // at most this many bytes of a large block are overwritten
)

func poison(b []byte) {
	for i := range b {
		b[i] = poisonByte
	}
}

// checkPoison verifies that a free block has not been written to. It skips the first two bytes, which link the free
// list.
func checkPoison(b []byte) {
	for i := 2; i < len(b); i++ {
		if b[i] != poisonByte {
			invariant.Failf("byte %d of a freed block of %d was written", i, len(b))
		}
	}
}
