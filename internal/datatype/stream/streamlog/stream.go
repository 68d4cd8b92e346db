package streamlog

import (
	"unsafe"

	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// Stream is a view of a stream and the heap that its next blocks come from.
type Stream struct {
	h *offheap.Heap
	r *root
}

// root is the block by which a stream is known.
type root struct {
	nodes   tree // first ID of a block → the block's ref
	groups  names
	last    ID // ID of the last entry ever added
	first   ID // ID of the first live entry; zero if there is none
	deleted ID // highest ID deleted individually, as by XDEL
	added   uint64
	length  uint64
	bytes   uint64      // total size of the stream's blocks
	tailKey ID          // key of the last block
	tail    offheap.Ref // the last block; 0 if it has to be looked up

	producers offheap.Ref // the producerTable; 0 until it is needed
	seconds   uint32      // see Retention
	records   uint16      //
	frozen    bool        // a snapshot is saving the stream; see Frozen

	compression nodecodec.Status
}

const rootSize = int(unsafe.Sizeof(root{}))

// New makes an empty stream and returns the ref of its root, too.
func New(h *offheap.Heap) (Stream, offheap.Ref) {
	ref := h.Alloc(rootSize, offheap.Values)
	s := Open(h, ref)
	*s.r = root{bytes: uint64(offheap.RoundUp(rootSize))}
	s.Producers().SetRetention(DefaultRetention)
	return s, ref
}

// Open is a view of the stream with root ref, whose new blocks come from h.
func Open(h *offheap.Heap, ref offheap.Ref) Stream {
	return Stream{h, (*root)(h.Ptr(ref))}
}

// Len is the number of entries.
func (s Stream) Len() uint64 { return s.r.length }

// Nodes is the number of blocks of entries.
func (s Stream) Nodes() uint64 { return s.r.nodes.count }

// Bytes is the size of all blocks of s, including the root and the copies kept for a snapshot.
func (s Stream) Bytes() int { return int(s.r.bytes) }

// PlainBytes is about what Bytes would be if no block were compressed.
func (s Stream) PlainBytes() int { return s.Bytes() + int(s.r.compression.Saved) }

// Added is the number of entries that were ever added.
func (s Stream) Added() uint64 { return s.r.added }

// LastID is the ID of the last entry that was added.
func (s Stream) LastID() ID { return s.r.last }

// FirstID is the ID of the first entry, zero if there is none.
func (s Stream) FirstID() ID { return s.r.first }

// MaxDeletedID is the highest ID of the entries that Delete removed.
func (s Stream) MaxDeletedID() ID { return s.r.deleted }

// SetLastID sets the last generated ID, which must not be below the last entry.
func (s Stream) SetLastID(id ID) { s.r.last = id }

// SetAdded sets the number of entries ever added.
func (s Stream) SetAdded(n uint64) { s.r.added = n }

// SetMaxDeletedID sets the highest deleted ID.
func (s Stream) SetMaxDeletedID(id ID) { s.r.deleted = id }

// FreeSome frees about n blocks of the stream with root ref, which must not be used any
// more except for that, and reports whether nothing is left.
func FreeSome(h *offheap.Heap, ref offheap.Ref, n int) (done bool) {
	s := Open(h, ref)
	for ; s.r.nodes.count > 0; n-- {
		if n <= 0 {
			return false
		}
		s.r.nodes.dropLeaf(s.arena(), func(words []uint64) {
			s.blocks().free(*slotIn(words))
			n--
		})
	}
	for s.r.groups.n > 0 {
		g := s.Group(int(s.r.groups.n) - 1)
		n = g.freeSome(n)
		if n <= 0 {
			return false
		}
		s.dropGroup(int(s.r.groups.n) - 1)
	}
	if !s.Producers().freeSome(n) {
		return false
	}
	h.Free(ref, offheap.Values)
	return true
}

// Copy makes a copy of s whose blocks come from h.
func (s Stream) Copy(h *offheap.Heap) offheap.Ref {
	c, ref := New(h)
	bytes := c.r.bytes
	*c.r = *s.r
	c.r.nodes, c.r.groups, c.r.bytes, c.r.tail, c.r.frozen = tree{}, names{}, bytes, 0, false
	c.r.producers, c.r.compression = 0, nodecodec.Status{}
	for p := s.r.nodes.seek(s.arena(), ID{}); p.ok(); p.next() {
		c.blocks().addBlock(p.id(), c.blocks().copyBlock(s.blocks(), *slotIn(p.words())))
	}
	for i := range s.Groups() {
		s.Group(i).copyTo(c)
	}
	s.Producers().copyTo(c.Producers())
	return ref
}
