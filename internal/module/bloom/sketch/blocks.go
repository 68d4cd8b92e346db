package sketch

import (
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// header starts the first block of every sketch.
type header struct {
	typ                Type
	frozen             bool // a Snapshot is in progress; Heap.Saving returns it
	outside            int  // bytes in all other blocks
	table, main, extra block
}

// block is a list of elements without pointers. The zero value is empty.
type block struct {
	ref offheap.Ref
	len int
}

type firstBlock[State any] struct {
	header
	state State
}

// create returns a sketch without arrays.
func create[State any](h *offheap.Heap, typ Type, state State) Sketch {
	first := firstBlock[State]{header{typ: typ}, state}
	s := Sketch{h, h.Alloc(int(unsafe.Sizeof(first)), offheap.Values)}
	*(*firstBlock[State])(h.Ptr(s.Ref)) = first
	return s
}

func (s Sketch) header() *header { return (*header)(s.Heap.Ptr(s.Ref)) }

func stateOf[State any](s Sketch) *State { return &(*firstBlock[State])(s.Heap.Ptr(s.Ref)).state }

// view returns the elements of b. They are valid until b is resized.
func view[T any](s Sketch, b block) []T {
	if b.ref == 0 {
		return nil
	}
	return unsafe.Slice((*T)(s.Heap.Ptr(b.ref)), b.len)
}

// alloc returns a block in h for s or a copy of it. The arrays of a top-K list are pieces (see package offheap),
// because a file has its buckets before what is needed to create it.
func (s Sketch) alloc(h *offheap.Heap, size int) offheap.Ref {
	if s.header().typ == TypeTopK {
		return h.Alloc(size, offheap.Values)
	}
	return h.AllocArray(size)
}

// resize gives b n elements and returns them. New ones are zero. A block grows by at least a quarter.
func resize[T any](s Sketch, b *block, n int) []T {
	old := *b
	b.len = n
	if n <= old.len {
		return view[T](s, *b)
	}

	var element T
	width := int(unsafe.Sizeof(element))
	if old.ref == 0 || n*width > s.Heap.Size(old.ref) {
		room := max(n, old.len+old.len/4)
		b.ref = s.alloc(s.Heap, room*width)
		s.header().outside += s.Heap.Size(b.ref)
		copy(view[T](s, *b), view[T](s, old))
		s.release(&block{ref: old.ref})
	}
	offheap.Zero(s.Heap.Space().Bytes(b.ref, n*width)[old.len*width:])
	return view[T](s, *b)
}

func push[T any](s Sketch, b *block, element T) {
	last := b.len
	resize[T](s, b, last+1)[last] = element
}

// release frees b and leaves it empty.
func (s Sketch) release(b *block) {
	if b.ref != 0 {
		s.header().outside -= s.Heap.Size(b.ref)
		s.Heap.Free(b.ref, offheap.Values)
	}
	*b = block{}
}

// table has a block for each array.
func (s Sketch) table() []block { return view[block](s, s.header().table) }

func (s Sketch) addArray(size int) {
	var b block
	resize[byte](s, &b, size)
	push(s, &s.header().table, b)
}

// dropArray frees the last array.
func (s Sketch) dropArray() {
	last := s.Arrays() - 1
	s.beforeChange(last, 0, len(s.Array(last)))
	s.release(&s.table()[last])
	s.header().table.len = last
}

// Size is the number of bytes in all blocks. It takes constant time.
func (s Sketch) Size() int { return s.Heap.Size(s.Ref) + s.header().outside }

// Effort estimates the cost of freeing s, in blocks.
func (s Sketch) Effort() int { return 1 + s.Arrays() }

// FreeSome frees about n blocks and reports whether none is left. After the first call,
// FreeSome is the only valid operation.
func (s Sketch) FreeSome(n int) (done bool) {
	for range min(n, s.Arrays()) {
		s.dropArray()
	}
	if s.Arrays() > 0 {
		return false
	}
	s.eachBlock(s.release)
	s.Heap.Free(s.Ref, offheap.Values)
	return true
}

// Free frees s.
func (s Sketch) Free() { s.FreeSome(MaxArrays) }

// eachBlock visits all blocks but the first. The table comes before its arrays.
func (s Sketch) eachBlock(visit func(*block)) {
	h := s.header()
	for _, b := range [...]*block{&h.main, &h.extra, &h.table} {
		if b.ref != 0 {
			visit(b)
		}
	}
	for i := range s.table() {
		visit(&s.table()[i])
	}
}

// Copy makes a deep copy in h, a heap of the same space, and returns its Ref.
func (s Sketch) Copy(h *offheap.Heap) offheap.Ref {
	clone := func(from offheap.Ref) offheap.Ref {
		size := h.Size(from)
		to := s.alloc(h, size)
		copy(h.Space().Bytes(to, size), h.Space().Bytes(from, size))
		return to
	}

	twin := Sketch{h, clone(s.Ref)}
	head := twin.header()
	head.frozen = false
	head.outside = 0
	twin.eachBlock(func(b *block) {
		b.ref = clone(b.ref)
		head.outside += h.Size(b.ref)
	})
	return twin.Ref
}

// Defrag lets m relocate all blocks but the first. They are few, so it needs no cursor. s must not be frozen.
func (s Sketch) Defrag(m *offheap.Mover, _ struct{}) (next struct{}, done bool) {
	s.eachBlock(func(b *block) { b.ref = m.Move(b.ref, offheap.Values) })
	return next, true
}
