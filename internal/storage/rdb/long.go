package rdb

import (
	"math"
	"slices"

	"sigrun/internal/base/lzf"
	"sigrun/internal/sys/offheap"
)

// Long strings are written and read in pieces, so that they never exist twice in memory.

const (
	// longPiece is how many bytes are compressed at a time. LZF refers back only 8 KB, and two
	// of its streams in a row are one stream.
	longPiece = 128 << 10
	// packedKept is how many compressed bytes of a string are buffered until the total length is known. The rest is
	// compressed twice: first to count, then to write.
	packedKept = 6 << 20
	// borrowMax is the largest claimed string length for which a block is reserved before the bytes have been read. A
	// reservation costs address space, and a thousandth as much memory.
	borrowMax = 4 << 30
	// maxExpansion is the most that LZF can expand its input: an instruction of 3 bytes yields up to 264.
	maxExpansion = 88
)

// LongString encodes a long string in RDB format, one piece at a time.
type LongString struct {
	p       *Compressor // nil if the string is written as it is
	s       []byte
	counted int    // bytes of s that the sizing pass has compressed
	size    int    // the compressed size of s[:counted]
	begun   bool   // the lengths have been returned
	ready   []byte // encoded bytes to return next
	rest    []byte // the part of s to compress again once ready is used up
}

// NewLongString begins to encode s, which must not change meanwhile. p may be nil; it serves one
// LongString at a time.
func NewLongString(s []byte, p *Compressor) *LongString {
	l := &LongString{p: p, s: s, rest: s}
	if p != nil {
		p.long = slices.Grow(p.long[:0], min(len(s), packedKept)+3*longPiece)
		l.ready = p.long
	}
	return l
}

// Next returns the next bytes, perhaps none, and whether more follow. They are valid until the
// next call.
func (l *LongString) Next() (b []byte, more bool) {
	switch {
	case l.p != nil && l.counted < len(l.s):
		l.count()
		return nil, true
	case !l.begun:
		b = l.begin()
	case len(l.ready) > 0:
		b, l.ready = cutPiece(l.ready)
	default:
		b, l.rest = cutPiece(l.rest)
		b = l.p.appendPiece(l.p.long[:0], b)
	}
	return b, len(l.ready)+len(l.rest) > 0
}

// count compresses one more piece to learn its size.
func (l *LongString) count() {
	piece, rest := cutPiece(l.s[l.counted:])
	out := l.p.appendPiece(l.ready, piece)
	l.counted += len(piece)
	l.size += len(out) - len(l.ready)
	if len(l.ready) < packedKept {
		l.ready, l.rest = out, rest
	}
}

// begin decides whether compression pays and returns the lengths.
func (l *LongString) begin() (head []byte) {
	l.begun = true
	if l.p != nil && l.size <= len(l.s)-compressedGain {
		head = AppendLen([]byte{encLZF}, uint64(l.size))
	} else {
		l.ready, l.rest = l.s, nil
	}
	return AppendLen(head, uint64(len(l.s)))
}

func cutPiece(s []byte) (piece, rest []byte) {
	n := min(len(s), longPiece)
	return s[:n], s[n:]
}

func (p *Compressor) appendPiece(dst, piece []byte) []byte {
	dst, _ = p.lzf.Append(dst, piece, 2*longPiece) // always fits: LZF adds at most one byte in 32
	return dst
}

// Borrow makes r read long strings into off-heap blocks from space, which offheap.Heap.Clone takes over without a copy.
// Such strings must not be modified. Borrow(nil) turns this off, and invalidates the last string.
func (r *Reader) Borrow(space *offheap.Space) {
	r.block.Release()
	r.space = space
}

// borrow returns a block for a string of n bytes, or nil if it gets none.
func (r *Reader) borrow(n uint64) []byte {
	if n < maxKept || n > borrowMax || r.space == nil {
		return nil
	}
	if r.src == nil && n > maxExpansion*uint64(len(r.buffered())) {
		return nil // the payload is too short for the length that it claims
	}
	r.block.Release()
	r.expect(n, 1)
	b, pin, ok := r.space.Borrow(int(n))
	if !ok {
		return nil
	}
	r.block = pin
	return b[:n:n]
}

// expect calls r.Expect for a string of n bytes that counts weight times, if it is long.
func (r *Reader) expect(n, weight uint64) {
	if n >= maxKept && r.Expect != nil {
		r.Expect(int(min(n*weight, math.MaxInt32)))
	}
}

// inflate decompresses the next size bytes, which have to fill out exactly.
func (r *Reader) inflate(out []byte, size uint64) error {
	offset, to := r.Offset(), 0
	for size > 0 {
		if r.fill(int(min(size, lzf.MaxInstruction))) != nil {
			return r.short(offset)
		}
		src := r.buffered()
		used, next := lzf.Continue(out, to, src[:min(uint64(len(src)), size)])
		if used == 0 {
			break
		}
		r.pos, size, to = r.pos+used, size-uint64(used), next
	}
	if r.discard(size) != nil {
		return r.short(offset)
	}
	if size > 0 || to < len(out) {
		return r.Corruptf("Invalid LZF compressed string")
	}
	return nil
}
