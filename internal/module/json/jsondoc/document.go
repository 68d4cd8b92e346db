package jsondoc

import "sigrun/internal/sys/offheap"

// Doc is a document in a heap.
//
// A document that has never held a link is packed: its only block is the root item. Otherwise the first block is a
// header, which edits do not move:
//
//	tagHeader:1 frozen:1 linked:8 tree
//
// The tree has one item, the root. linked is the number of bytes in all other blocks. frozen is 1 while the document
// has a [Snapshot].
type Doc struct {
	Heap *offheap.Heap
	Ref  offheap.Ref // the document's first block
}

// Offsets in a header.
const (
	atFrozen   = 1
	atLinked   = 2
	atRootLink = 10
	headerSize = atRootLink + linkSize
)

// MaxSize is the size in bytes above which callers must not let a document grow. It keeps all counts within 32 bits.
const MaxSize = 1<<31 - 1

// Packed reports whether the document is a single block.
func (d Doc) Packed() bool { return d.header() == nil }

// header returns a view of the header, or nil for a packed document.
func (d Doc) header() []byte {
	if s := d.Heap.Space(); s.Bytes(d.Ref, 1)[0] == tagHeader {
		return s.Bytes(d.Ref, headerSize)
	}
	return nil
}

// rootLink returns the link in the header, which leads to all other blocks. It is nil for a packed document.
func (d Doc) rootLink() link {
	if h := d.header(); h != nil {
		return h[atRootLink:]
	}
	return nil
}

// Root returns a view of the document's value.
func (d Doc) Root() Value {
	s := d.Heap.Space()
	if l := d.rootLink(); l != nil {
		return Value{l.run(s), s}
	}

	const smallestBlock = 8 // enough to hold the size of any item
	size := itemSize(s.Bytes(d.Ref, smallestBlock))
	return Value{s.Bytes(d.Ref, size), s}
}

// Size returns the number of bytes in the document's blocks. It takes constant time.
func (d Doc) Size() int { return d.Heap.Size(d.Ref) + d.linkedBytes() }

// linkedBytes is the size of all blocks but the first.
func (d Doc) linkedBytes() int {
	if h := d.header(); h != nil {
		return int(le.Uint64(h[atLinked:]))
	}
	return 0
}

// nodeEffort is the cost of freeing or moving a node, in plain blocks. It is higher because a node has to be searched
// for links.
const nodeEffort = 4

// Effort estimates the work of freeing d, in the units of FreeSome.
func (d Doc) Effort() int { return 1 + d.linkedBytes()/splitSize*nodeEffort }

// FreeSome frees about n blocks and reports whether none is left. After the first call, FreeSome is the only valid
// operation.
func (d Doc) FreeSome(n int) (done bool) {
	done = freeLinks(d.Heap, d.rootLink(), &n)
	if done {
		d.Heap.ResizePiece(d.linkedBytes(), 0)
		d.Heap.Free(d.Ref, offheap.Values)
	}
	return done
}

// freeLinks frees the blocks behind the links of a run, children first. It sets the references of freed blocks to 0,
// so that the next call can skip them.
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

// Copy makes a deep copy in h, which must be a heap of the same space, and returns its first block. The copy is not
// frozen.
func (d Doc) Copy(h *offheap.Heap) offheap.Ref {
	c := Doc{h, copyBlock(h, d.Ref)}
	if header := c.header(); header != nil {
		linked := copyLinks(h, c.rootLink())
		le.PutUint64(header[atLinked:], uint64(linked))
		header[atFrozen] = 0
		h.ResizePiece(0, linked)
	}
	return c.Ref
}

// copyLinks points the links of a run to deep copies of their blocks, and returns the total size of the copies.
func copyLinks(h *offheap.Heap, run []byte) (size int) {
	for l := range linksIn(run) {
		l.setRef(copyBlock(h, l.ref()))
		size += h.Size(l.ref())
		size += copyLinks(h, l.run(h.Space()))
	}
	return size
}

func copyBlock(h *offheap.Heap, from offheap.Ref) offheap.Ref {
	size := h.Size(from)
	to := h.Alloc(size, offheap.Values)
	copy(h.Space().Bytes(to, size), h.Space().Bytes(from, size))
	return to
}

// DefragCursor says where Defrag resumes. It holds the number of the link to follow in each block, from the deepest
// block up to the first.
type DefragCursor []int

// Defrag lets m relocate all blocks but the first, until m's budget is spent. It starts at a cursor that it returned
// earlier, or at the beginning for nil. The document may change between calls, but must not be frozen.
func (d Doc) Defrag(m *offheap.Mover, at DefragCursor) (next DefragCursor, done bool) {
	next = moveLinks(m, d.rootLink(), at)
	return next, next == nil
}

// moveLinks lets m relocate the blocks that a run links to, recursively, starting at cursor at. It returns the cursor
// to resume from, or nil when it is done.
func moveLinks(m *offheap.Mover, run []byte, at DefragCursor) DefragCursor {
	first := 0
	if n := len(at); n > 0 {
		first = at[n-1]
		at = at[:n-1]
	}

	i := -1
	for l := range linksIn(run) {
		i++
		if i < first {
			continue
		}
		if i > first && m.Spent() { // the first link is always taken, so every call makes progress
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

// Snapshot is a document as it was when it was frozen.
//
// At first the two share all blocks. An Editor never overwrites or frees a shared block. It writes a copy, and leaves
// the original to the snapshot.
type Snapshot struct {
	// Root stays as it is until Release. Reading it needs no lock.
	Root Value

	header  []byte               // view of the live document's header
	fresh   map[offheap.Ref]bool // blocks that only the live document uses
	retired []offheap.Ref        // blocks that only the snapshot uses
}

// Freeze takes a snapshot in constant time. It returns nil for a packed document.
//
// Until Release, the heap's Saving must map the address of d.Ref to the snapshot, so that editors find it. The
// document must not be freed or frozen again in that time.
func (d Doc) Freeze() *Snapshot {
	header := d.header()
	if header == nil {
		return nil
	}
	header[atFrozen] = 1
	return &Snapshot{Root: d.Root(), header: header, fresh: map[offheap.Ref]bool{}}
}

// Release ends the snapshot and frees up to n of the blocks that only it used. Call it, with the document's current
// heap, until it is done.
func (s *Snapshot) Release(h *offheap.Heap, n int) (done bool) {
	s.header[atFrozen] = 0

	n = min(n, len(s.retired))
	for _, r := range s.retired[:n] {
		h.Free(r, offheap.Values)
	}
	s.retired = s.retired[n:]
	return len(s.retired) == 0
}
