package jsondoc

import "sigrun/internal/sys/offheap"

// Doc is a document in a heap. Its first block is its root, as long as that has never held
// a link. From then on it is a header, which edits do not move:
//
//	tagHeader:1 frozen:1 outside:8 tree
//
// The tree has one item, the root. Outside is the number of bytes in all other blocks.
type Doc struct {
	Heap *offheap.Heap
	Ref  offheap.Ref
}

// Offsets in a header.
const (
	atFrozen   = 1
	atOutside  = 2
	atTree     = 10
	headerSize = atTree + linkSize
)

// MaxSize is the size in bytes above which callers must not let a document grow. It keeps
// all counts within 32 bits.
const MaxSize = 1<<31 - 1

// Packed reports whether the document is one block.
func (d Doc) Packed() bool { return d.header() == nil }

// header is nil for a packed document.
func (d Doc) header() []byte {
	if s := d.Heap.Space(); s.Bytes(d.Ref, 1)[0] == tagHeader {
		return s.Bytes(d.Ref, headerSize)
	}
	return nil
}

// top is the run through which the first block links to all others.
func (d Doc) top() link {
	if h := d.header(); h != nil {
		return h[atTree:]
	}
	return nil
}

// Root is the document's value.
func (d Doc) Root() Value {
	s := d.Heap.Space()
	if top := d.top(); top != nil {
		return Value{top.run(s), s}
	}
	const smallestBlock = 8 // enough for sizeOf
	return Value{s.Bytes(d.Ref, sizeOf(s.Bytes(d.Ref, smallestBlock))), s}
}

// Size is the number of bytes in the document's blocks. It takes constant time.
func (d Doc) Size() int { return d.Heap.Size(d.Ref) + d.outside() }

func (d Doc) outside() int {
	if h := d.header(); h != nil {
		return int(le.Uint64(h[atOutside:]))
	}
	return 0
}

// nodeEffort is what the search for a node's links costs, in blocks freed or moved.
const nodeEffort = 4

// Effort estimates the work of freeing d, in the units of FreeSome.
func (d Doc) Effort() int { return 1 + d.outside()/splitSize*nodeEffort }

// FreeSome frees about n blocks and reports whether none is left. After the first call,
// FreeSome is the only valid operation.
func (d Doc) FreeSome(n int) (done bool) {
	done = freeLinks(d.Heap, d.top(), &n)
	if done {
		d.Heap.Free(d.Ref, offheap.Values)
	}
	return done
}

func freeLinks(h *offheap.Heap, run []byte, budget *int) (done bool) {
	for l := range linksIn(run) {
		if l.ref() == 0 {
			continue
		}
		if *budget <= 0 || !freeLinks(h, l.run(h.Space()), budget) {
			return false
		}
		h.Free(l.ref(), offheap.Values)
		l.setRef(0)
		*budget -= nodeEffort
	}
	return true
}

// Copy returns a deep copy in h, a heap of the same space.
func (d Doc) Copy(h *offheap.Heap) Doc {
	c := Doc{h, copyBlock(h, d.Ref)}
	if header := c.header(); header != nil {
		header[atFrozen] = 0
		le.PutUint64(header[atOutside:], uint64(copyLinks(h, c.top())))
	}
	return c
}

func copyLinks(h *offheap.Heap, run []byte) (size int) {
	for l := range linksIn(run) {
		l.setRef(copyBlock(h, l.ref()))
		size += h.Size(l.ref()) + copyLinks(h, l.run(h.Space()))
	}
	return size
}

func copyBlock(h *offheap.Heap, from offheap.Ref) offheap.Ref {
	size := h.Size(from)
	to := h.Alloc(size, offheap.Values)
	copy(h.Space().Bytes(to, size), h.Space().Bytes(from, size))
	return to
}

// DefragCursor says which link to follow in each block, the first block last.
type DefragCursor []int

// Defrag offers all blocks but the first to m, until m is spent. It starts at a cursor that
// it returned earlier, or nil, and returns nil at the end. The document may change in
// between, but must not be frozen.
func (d Doc) Defrag(m *offheap.Mover, at DefragCursor) DefragCursor { return moveLinks(m, d.top(), at) }

func moveLinks(m *offheap.Mover, run []byte, at DefragCursor) DefragCursor {
	first, i := 0, -1
	if len(at) > 0 {
		first, at = at[len(at)-1], at[:len(at)-1]
	}
	for l := range linksIn(run) {
		i++
		if i < first {
			continue
		}
		if i > first && m.Spent() {
			return DefragCursor{i}
		}
		l.setRef(m.Move(l.ref(), offheap.Values))
		m.Budget -= nodeEffort
		at = moveLinks(m, l.run(m.Heap.Space()), at)
		if at != nil {
			return append(at, i)
		}
	}
	return nil
}

// Snapshot is a document as it was when frozen.
type Snapshot struct {
	// Root stays as it is until Release. Reading it needs no lock.
	Root Value

	header  []byte
	fresh   map[offheap.Ref]bool // the blocks of the document that Root does not share
	retired []offheap.Ref        // the blocks of Root that the document has given up
}

// Freeze takes a snapshot in constant time; it returns nil for a document of one block.
// Until Release, the heap's Saving must map the address of d.Ref to the snapshot, and the
// document must not be freed or frozen again.
func (d Doc) Freeze() *Snapshot {
	header := d.header()
	if header == nil {
		return nil
	}
	header[atFrozen] = 1
	return &Snapshot{Root: d.Root(), header: header, fresh: map[offheap.Ref]bool{}}
}

// Release ends the snapshot and frees up to n blocks that only it needed. Call it, with the
// document's current heap, until it is done.
func (s *Snapshot) Release(h *offheap.Heap, n int) (done bool) {
	s.header[atFrozen] = 0
	n = min(n, len(s.retired))
	for _, r := range s.retired[:n] {
		h.Free(r, offheap.Values)
	}
	s.retired = s.retired[n:]
	return len(s.retired) == 0
}
