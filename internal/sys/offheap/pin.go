package offheap

import (
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/invariant"
)

// Large strings move between sockets, keys and files without being copied. Their blocks are
// pinnable: such a block has at most one owner, which is a Heap, and any number of pins.
//
//	Space.Borrow   a new block with one pin and no owner, to read a request or a file into
//	Heap.Clone     becomes the owner of a borrowed block instead of copying from it
//	Space.Pin      one more pin, to send or save the string without its partition
//	Heap.Writable  gives the owner a copy to change while the block has pins
//
// The pages go back to the Space when the owner has freed the block and the last pin is gone.

// PinMin is the size in bytes from which the block of a string is pinnable. Copying a smaller
// one costs less.
const PinMin = 64 << 10

// align is what the address of every block is a multiple of.
const align = 1 << unitShift

// pins are the pinned spans of a Space.
type pins struct {
	spans     map[uint32]pinned // guarded by Space.mu
	count     atomic.Int64      // total number of pins; while it is 0, writers skip the lock
	ownerless atomic.Int64      // bytes that only pins keep alive
}

type pinned struct {
	pins      int
	ownerless bool
}

// Pin keeps a block alive and unchanged. Any goroutine may release it, once.
type Pin struct {
	space *Space
	span  uint32
}

// Borrow returns at least n bytes with undefined contents, which live until the pin is
// released. The caller fills them, and must not change any that it has shown to others.
//
// n may be a length that a client or a file merely claims. So ok is false if the system refuses
// the memory, or if the block would reach into the last quarter of the address range.
func (s *Space) Borrow(n int) (b []byte, pin Pin, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n < PinMin || uint64(n) > s.size/2 {
		return nil, Pin{}, false
	}
	pages := uint32((n + pageSize - 1) >> pageShift)
	i, err := s.find(pages, s.size/4*3)
	if err != nil {
		return nil, Pin{}, false
	}
	s.occupy(i, pages, spanLarge)
	s.span(i).pinnable = true
	s.pins.ownerless.Add(s.span(i).blockSize())
	return s.spanBytes(i), s.addPin(i, pinned{ownerless: true}), true
}

// HeadMax is how many bytes of a command may precede a value that Clone is to take over, and
// tailRoom is the room for the arguments that follow it.
const (
	HeadMax  = 2 << 10
	tailRoom = 128
)

// BorrowFor borrows a buffer (see Borrow) for a command whose bytes from..to are a value. It offsets b so that the
// value is aligned.
func (s *Space) BorrowFor(from, to int) (b []byte, pin Pin, ok bool) {
	pad := -from & (align - 1)
	if b, pin, ok = s.Borrow(pad + to + tailRoom); ok {
		b = b[pad:]
	}
	return b, pin, ok
}

// Pin pins the block that b lies in. The caller has a pin of that block already, or keeps its
// owner from running. ok is false if b lies in no pinnable block, or is less than half of it:
// a copy then takes less memory. A nil Space pins nothing.
func (s *Space) Pin(b []byte) (pin Pin, ok bool) {
	i, _ := s.pinnable(b)
	if i == 0 || int64(len(b)) < s.span(i).blockSize()/2 {
		return Pin{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addPin(i, s.pins.spans[i]), true
}

// View returns the same bytes as b, which lies in the pinned block. Storing the result instead of b keeps b from
// escaping, so callers' small buffers can stay on the stack.
func (p Pin) View(b []byte) []byte {
	_, offset := p.space.pinnable(b)
	return p.space.View(offset, len(b))
}

// Pins is the number of pins that have not been released.
func (s *Space) Pins() int { return int(s.pins.count.Load()) }

// Ownerless is the number of bytes that only pins keep alive. They are InUse, but in no Heap.
func (s *Space) Ownerless() int64 { return s.pins.ownerless.Load() }

// addPin adds a pin to p, the state of span i. s is locked.
func (s *Space) addPin(i uint32, p pinned) Pin {
	if s.pins.spans == nil {
		s.pins.spans = map[uint32]pinned{}
	}
	p.pins++
	s.pins.spans[i] = p
	s.pins.count.Add(1)
	return Pin{s, i}
}

// Release ends the pin, and the views that relied on it. It leaves the zero Pin, whose release
// does nothing.
func (p *Pin) Release() {
	if p.space != nil && p.space.unpin(p.span) {
		p.space.givePinnable(p.span)
	}
	*p = Pin{}
}

// unpin reports whether span i has no user left.
func (s *Space) unpin(i uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.pins.spans[i]
	invariant.Assert(p.pins > 0, "offheap: a pin released twice")
	s.pins.count.Add(-1)
	p.pins--
	if p.pins > 0 {
		s.pins.spans[i] = p
		return false
	}
	delete(s.pins.spans, i)
	if !p.ownerless || s.base == nil {
		return false
	}
	s.pins.ownerless.Add(-s.span(i).blockSize())
	return true
}

// setOwnerless changes whether span i lacks an owner. It reports false, and does nothing, if
// the span has no pins or is in that state already.
func (s *Space) setOwnerless(i uint32, ownerless bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.pins.spans[i]
	invariant.Assert(!p.ownerless || !ownerless, "offheap: a pinned block freed twice")
	if p.pins == 0 || p.ownerless == ownerless {
		return false
	}
	s.pins.spans[i] = pinned{p.pins, ownerless}
	size := s.span(i).blockSize()
	if !ownerless {
		size = -size
	}
	s.pins.ownerless.Add(size)
	return true
}

// Offset returns where b begins in s, in bytes. ok is false if b lies elsewhere, or if s is nil.
func (s *Space) Offset(b []byte) (offset uint64, ok bool) {
	if s == nil {
		return 0, false
	}
	offset = uint64(uintptr(unsafe.Pointer(unsafe.SliceData(b))) - uintptr(s.base))
	return offset, offset < s.size
}

// View returns the n bytes at an Offset.
func (s *Space) View(offset uint64, n int) []byte {
	return unsafe.Slice((*byte)(unsafe.Add(s.base, offset)), n)
}

// pinnable returns the pinnable span that b lies in, or 0, and the offset of b in s.
func (s *Space) pinnable(b []byte) (i uint32, offset uint64) {
	if len(b) < PinMin {
		return 0, 0
	}
	offset, inside := s.Offset(b)
	if !inside {
		return 0, 0
	}
	i = s.spanOf(Ref(offset >> unitShift))
	if !s.span(i).pinnable {
		return 0, 0
	}
	return i, offset
}

func (s *Space) spanBytes(i uint32) []byte {
	sp := s.span(i)
	return s.Bytes(Ref(sp.start)<<refsPage, int(sp.pages)<<pageShift)
}

func (s *Space) givePinnable(i uint32) {
	if invariant.Enabled {
		b := s.spanBytes(i)
		poison(b[:poisoned])
		poison(b[len(b)-poisoned:]) // a use after free by a slow reader most likely hits the end
	}
	s.span(i).pinnable = false
	s.giveSpan(i)
}

// AllocString returns a block of at least n bytes for a string, counted as Values. Once it is
// filled, it may only be changed after a call of Writable. Below PinMin it lies in a slab, even above MaxSlab: whole
// pages would waste a tenth of such strings.
func (h *Heap) AllocString(n int) Ref {
	if n < PinMin {
		return h.alloc(n, Values, maxClass)
	}
	r := h.allocLarge(n, Values)
	h.space.span(h.space.spanOf(r)).pinnable = true
	return r
}

// Clone returns a block like AllocString's that begins with the bytes of b. If b is aligned and
// nearly fills a block without an owner, h takes over that block and copies nothing.
func (h *Heap) Clone(b []byte) Ref {
	s := h.space
	if i, offset := s.pinnable(b); i != 0 && offset%align == 0 {
		sp := s.span(i)
		if waste := sp.blockSize() - int64(len(b)); waste <= int64(2*pageSize+len(b)/64) && s.setOwnerless(i, false) {
			sp.heap = h.id
			h.count(Values, sp.blockSize())
			return Ref(offset >> unitShift)
		}
	}
	r := h.AllocString(len(b))
	copyUnaligned(s.Bytes(r, len(b)), b)
	return r
}

// copyUnaligned is copy from an arbitrary address to an aligned one. On recent Intel processors, Go fills a large
// aligned destination with REP MOVSQ, which takes a third longer than its AVX loop unless the source is aligned too.
// Copying the first byte separately selects that loop.
func copyUnaligned(dst, src []byte) {
	if len(src) > 0 {
		dst[0] = src[0]
		copy(dst[1:], src[1:])
	}
}

// Pinned reports whether Writable would copy block r.
func (h *Heap) Pinned(r Ref) bool {
	return h.space.pins.count.Load() > 0 && h.space.isPinned(h.space.spanOf(r))
}

// Writable returns a block that the caller may change, as large as block r and with the same
// first n bytes. That is r, unless r is pinned: then r is freed, and its views are dead.
func (h *Heap) Writable(r Ref, n int) Ref {
	s := h.space
	if !h.Pinned(r) {
		return r
	}
	next := h.AllocString(h.Size(r))
	copy(s.Bytes(next, n), s.Bytes(r, n))
	h.Free(r, Values)
	return next
}

// MoveString returns a block of AllocString(size) with the first n bytes of block r, and frees r. A long string gives
// back its old pages as it goes, so that it can grow although a second copy would not fit.
func (h *Heap) MoveString(r Ref, n, size int) Ref {
	s, next := h.space, h.AllocString(size)
	if h.movesInPieces(r, n) {
		s.move(s.Bytes(next, n), s.Bytes(r, n), s.spanOf(r))
	} else {
		copy(s.Bytes(next, n), s.Bytes(r, n))
	}
	h.Free(r, Values)
	return next
}

// Move copies from to to. If from lies in the block of p, which has no other user, it gives its pages back as it goes.
// The whole block is undefined afterwards.
func (p Pin) Move(to, from []byte) {
	if i, _ := p.space.pinnable(from); i != 0 && i == p.span {
		p.space.move(to, from, i)
	} else {
		copy(to, from)
	}
}

// move copies from, which lies in span i, and releases the pages of that span that it has passed.
func (s *Space) move(to, from []byte, i uint32) {
	offset, _ := s.Offset(from)
	for page := uint32(offset >> pageShift); len(from) > chunkSize; page += chunkPages {
		copy(to, from[:chunkSize])
		from, to = from[chunkSize:], to[chunkSize:]
		s.advise(releasePages, page, chunkPages)
		s.span(i).moved = true
	}
	copy(to, from)
}

// MoveCost returns how many more bytes MoveString needs at its peak.
func (h *Heap) MoveCost(r Ref, n, size int) int {
	if h.movesInPieces(r, n) {
		return size - n + 2*chunkSize
	}
	return size
}

func (h *Heap) movesInPieces(r Ref, n int) bool {
	return n >= 4*chunkSize && !h.lazy && !h.space.isPinned(h.space.spanOf(r))
}

func (s *Space) isPinned(i uint32) bool {
	if !s.span(i).pinnable {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pins.spans[i].pins > 0
}

// freePinnable gives up ownership of the pinnable span i. Its pages are released now, or with its last pin.
func (h *Heap) freePinnable(i uint32, p Purpose) {
	s, sp := h.space, h.space.span(i)
	if sp.heap == h.id {
		h.count(p, -sp.blockSize())
	} else {
		// Pushing the block onto its heap's remote-free stack would overwrite its first word. So only adjust that
		// heap's count of remotely freed bytes, permanently.
		h.countStray(s.heaps[sp.heap], p, sp.blockSize())
	}
	if !s.setOwnerless(i, true) {
		s.givePinnable(i)
	}
}
