package sketch

import "sigrun/internal/sys/offheap"

// pageSize is the unit of copy-on-write, in bytes.
const pageSize = 4 << 10

// Snapshot yields the arrays of a sketch as they were when it was frozen. A writer first
// copies the pages that the snapshot has not yielded yet.
type Snapshot struct {
	ref    offheap.Ref
	sizes  []int                // length of each array in bytes, at the time of Freeze
	next   page                 // the first page that has not been yielded yet
	copies map[page]offheap.Ref // the old content of pages that have changed
}

// page names a page by its array and its offset there, a multiple of pageSize.
type page struct{ array, offset int }

// Freeze takes a snapshot of s, which has an array. Until the snapshot is done, the heap's
// Saving must map the address of s.Ref to it, and s must not be freed or frozen again.
func (s Sketch) Freeze() *Snapshot {
	p := &Snapshot{ref: s.Ref, copies: map[page]offheap.Ref{}}
	for _, b := range s.table() {
		p.sizes = append(p.sizes, b.len)
	}
	s.header().frozen = true
	return p
}

// CopiedPerItem returns the most bytes that adding an item copies for a snapshot: a page for each cell that it changes,
// and what lies outside the arrays.
func (s Sketch) CopiedPerItem() int {
	var cells uint64
	switch s.Type() {
	case TypeBloom, TypeValkeyBloom:
		for _, l := range (Bloom{s}).Layers() {
			cells = max(cells, uint64(l.Hashes))
		}
	case TypeCuckoo:
		cells = Cuckoo{s}.State().MaxIterations + 1
	case TypeCountMin:
		cells = CountMin{s}.State().Depth
	case TypeTopK:
		cells = TopK{s}.State().Depth
	}
	return int(cells)*pageSize + s.Size() - s.ArrayBytes()
}

// beforeChange must precede each change of n bytes of an array.
func (s Sketch) beforeChange(array, offset, n int) {
	if s.header().frozen {
		s.copyPages(array, offset, n)
	}
}

// copyPages gives the snapshot a copy of each page in the range that it has neither yielded nor copied yet.
func (s Sketch) copyPages(array, offset, n int) {
	p := s.Heap.Saving(s.Heap.Ptr(s.Ref)).(*Snapshot)
	if array < p.next.array || array >= len(p.sizes) {
		return
	}

	at := page{array, offset &^ (pageSize - 1)}
	if array == p.next.array {
		at.offset = max(at.offset, p.next.offset)
	}
	for ; at.offset < min(offset+n, p.sizes[array]); at.offset += pageSize {
		if p.copies[at] == 0 {
			r := s.Heap.Alloc(p.sizeOf(at), offheap.Values)
			copy(s.Heap.Space().Bytes(r, p.sizeOf(at)), s.Array(array)[at.offset:])
			p.copies[at] = r
		}
	}
}

func (p *Snapshot) sizeOf(at page) int { return min(pageSize, p.sizes[at.array]-at.offset) }

// Done reports whether all arrays have been yielded. The sketch is then no longer frozen.
func (p *Snapshot) Done() bool { return p.next.array == len(p.sizes) }

// Next appends about the next n bytes of one array, and reports whether they are its last.
// h is the current heap of the sketch.
func (p *Snapshot) Next(dst []byte, h *offheap.Heap, n int) (_ []byte, last bool) {
	s := Sketch{h, p.ref}
	for ; n > 0; n -= pageSize {
		size := p.sizeOf(p.next)
		if r := p.copies[p.next]; r != 0 {
			dst = append(dst, h.Space().Bytes(r, size)...)
			h.Free(r, offheap.Values)
			delete(p.copies, p.next)
		} else {
			dst = append(dst, s.Array(p.next.array)[p.next.offset:][:size]...)
		}

		p.next.offset += pageSize
		if p.next.offset >= p.sizes[p.next.array] {
			p.next = page{array: p.next.array + 1}
			s.header().frozen = !p.Done()
			return dst, true
		}
	}
	return dst, false
}
