package postings

import (
	"unsafe"

	"sigrun/internal/sys/offheap"
)

const (
	// BlockLen is the most postings that a block holds. A seek passes half of them on average.
	BlockLen = 128
	// maxBlockBytes keeps blocks cheap to move. Only a block with a single posting can be larger.
	maxBlockBytes = 1024
	// blockOverheadBits is about what one more block costs: its entry, its first id and its free space.
	blockOverheadBits = 8 * 64
	firstIDBytes      = 8
)

// shape holds the values that determine the size of a block and the offsets of its parts.
type shape struct {
	payloadBytes uint32
	rows         uint8
	layout       layout
}

// endBytes is the size of the payloads and the first id, which lie at the end.
func (s shape) endBytes() int { return int(s.payloadBytes) + firstIDBytes }

func (s shape) usedBytes() int { return s.layout.rowBytes(s.rows) + s.endBytes() }

// with returns the shape with one more row, and whether that is better than to begin a new block. An outlier widens all
// rows, which can cost more.
func (s shape) with(r row) (grown shape, ok bool) {
	grown = shape{s.payloadBytes + uint32(r.size), s.rows + 1, s.layout}
	if !s.layout.holds(r) {
		grown.layout = s.layout.widened(r)
		widening := uint(s.rows) * (grown.layout.rowBits() - s.layout.rowBits())
		if widening > blockOverheadBits || !grown.layout.isValid() {
			return grown, false
		}
	}
	return grown, s.rows == 0 || s.rows < BlockLen && grown.usedBytes() <= maxBlockBytes
}

// capacity returns the allocation size of a block with used bytes. Computing it avoids asking the heap.
func capacity(used int) int {
	step := 64
	if used <= 32 {
		step = 8
	} else if used <= 128 {
		step = 16
	}
	return (used + step - 1) &^ (step - 1)
}

// block describes a block. Each term has one, so its shape and its reference are interleaved to fit into 24 bytes.
type block struct {
	last         uint64 // the id of the block's last posting
	payloadBytes uint32
	refLow       uint32
	layout       layout
	refHigh      uint8
	rows         uint8
}

func (b *block) shape() shape { return shape{b.payloadBytes, b.rows, b.layout} }

func (b *block) ref() offheap.Ref { return offheap.Ref(b.refHigh)<<32 | offheap.Ref(b.refLow) }

func (b *block) bytes(h *offheap.Heap) []byte {
	return h.Space().Bytes(b.ref(), capacity(b.shape().usedBytes()))
}

// prefetch starts loading the rows and the first id.
func (b *block) prefetch(h *offheap.Heap) {
	const pairBytes = 128
	data := b.bytes(h)
	for i := 0; i < b.layout.rowBytes(b.rows); i += pairBytes {
		offheap.PrefetchPair(unsafe.Pointer(&data[i]))
	}
	offheap.Prefetch(unsafe.Pointer(&data[len(data)-1]))
}

// allocate gives b new memory for a shape, and returns it.
func (b *block) allocate(h *offheap.Heap, s shape) []byte {
	size := capacity(s.usedBytes())
	ref := h.Alloc(size, offheap.Values)
	b.refLow, b.refHigh = uint32(ref), uint8(ref>>32)
	return h.Space().Bytes(ref, size)
}

func firstID(data []byte) uint64 { return le.Uint64(data[len(data)-firstIDBytes:]) }

// copyTo copies a block of this shape from src to dst, which has the layout l. Their free space may differ.
func (s shape) copyTo(dst []byte, l layout, src []byte) {
	copy(dst[len(dst)-s.endBytes():], src[len(src)-s.endBytes():])
	if l == s.layout {
		copy(dst, src[:l.rowBytes(s.rows)])
		return
	}
	for i := range uint(s.rows) {
		l.set(&dst[0], i*l.rowBits(), s.layout.get(&src[0], i*s.layout.rowBits()))
	}
}

// rowOf returns the row for p, which follows the postings of b.
func (b *block) rowOf(p *Posting) row {
	r := row{freq: p.Freq - 1, fields: p.Fields ^ FirstField, size: uint64(len(p.Payload))}
	if b.rows > 0 {
		r.gap = p.ID - b.last
	}
	return r
}

// write appends p and its row to b, whose bytes are data. data must have enough free space, and the columns must be
// wide enough.
func (b *block) write(data []byte, p *Posting, r row) {
	if b.rows == 0 {
		le.PutUint64(data[len(data)-firstIDBytes:], p.ID)
	}
	b.layout.set(&data[0], uint(b.rows)*b.layout.rowBits(), r)
	b.last = p.ID
	b.rows++
	b.payloadBytes += uint32(r.size)
	copy(data[len(data)-firstIDBytes-int(b.payloadBytes):], p.Payload)
}

// add appends a posting, or returns false if the posting should begin a new block. An empty block accepts any posting.
//
// add changes no bit that a reader may have seen. If the block needs more space or wider columns, it is copied.
func (b *block) add(h *offheap.Heap, p *Posting) bool {
	r, old := b.rowOf(p), b.shape()
	grown, ok := old.with(r)
	if !ok {
		return false
	}

	ref := b.ref()
	data := h.Space().Bytes(ref, capacity(old.usedBytes()))
	if old.rows == 0 {
		data = b.allocate(h, grown)
	} else if grown.layout != old.layout || grown.usedBytes() > len(data) {
		moved := b.allocate(h, grown)
		old.copyTo(moved, grown.layout, data)
		h.Free(ref, offheap.Values)
		data = moved
	}
	b.layout = grown.layout
	b.write(data, p, r)
	return true
}

// packer builds a list one whole block at a time, which spares the moves of Append.
type packer struct {
	list    List
	next    block // describes the pending postings, but has no memory yet
	pending [BlockLen]Posting
}

// add appends p, whose payload has to last until the next flush.
func (k *packer) add(h *offheap.Heap, p Posting) {
	grown, ok := k.next.shape().with(k.next.rowOf(&p))
	if !ok {
		k.flush(h)
		grown, _ = shape{}.with(k.next.rowOf(&p))
	}
	k.pending[k.next.rows] = p
	k.next = block{last: p.ID, payloadBytes: grown.payloadBytes, layout: grown.layout, rows: grown.rows}
}

// flush makes a block of the pending postings.
func (k *packer) flush(h *offheap.Heap) {
	if k.next.rows == 0 {
		return
	}
	b := block{layout: k.next.layout}
	data := b.allocate(h, k.next.shape())
	for i := range k.next.rows {
		p := &k.pending[i]
		b.write(data, p, b.rowOf(p))
	}
	k.list.push(h, b)
	k.next = block{}
}
