package rdb

import (
	"slices"
	"sync"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/lzf"
)

// Compressor compresses the long strings of a file; without one (nil) they are appended as
// they are. It is 256 KB large and for one goroutine at a time. The zero value compresses
// each string as it is appended.
type Compressor struct {
	lzf   lzf.Compressor
	later bool
	left  []leftString
	long  []byte         // scratch of LongString
	put   func(p []byte) // see Stream
}

var packers = sync.Pool{New: func() any { return new(Compressor) }}

// TakeCompressor returns a Compressor from a pool, or nil if compress is false.
func TakeCompressor(compress bool) *Compressor {
	if !compress {
		return nil
	}
	return packers.Get().(*Compressor)
}

// Release returns p, which may be nil, to the pool. Deferred compression must be off.
func (p *Compressor) Release() {
	if p != nil {
		packers.Put(p)
	}
}

// leftString locates a string whose compression was deferred. Its length prefix begins at offset head, and its bytes
// are [from, end).
type leftString struct{ head, from, end int }

// Later turns deferred compression on or off, for callers that append strings while
// holding a lock. While it is on, append all strings to one initially empty slice, and
// pass that to Pack.
func (p *Compressor) Later(on bool) { p.later = on }

// Stream makes Pack and AppendElement pass a long string to put, in pieces, instead of appending it. The slice so far
// goes first, and is then empty again. nil turns that off.
func (p *Compressor) Stream(put func(p []byte)) { p.put = put }

func (p *Compressor) streams(s []byte) bool { return p != nil && p.put != nil && len(s) > longPiece }

func (p *Compressor) stream(dst, s []byte) []byte {
	p.put(dst)
	for long, more := NewLongString(s, p), true; more; {
		var piece []byte
		piece, more = long.Next()
		p.put(piece)
	}
	return dst[:0]
}

// passOn streams dst if it has become long, and returns what is left of it.
func (p *Compressor) passOn(dst []byte) []byte {
	if !p.streams(dst) || p.later {
		return dst
	}
	p.put(dst)
	return dst[:0]
}

// AppendElement is AppendString for a string that may be long; see Compressor.Stream. Its arguments escape to the heap.
func AppendElement(dst, s []byte, p *Compressor) []byte {
	if p.streams(s) && !p.later {
		return p.stream(dst, s)
	}
	return AppendString(dst, s, p)
}

// Pack appends src to dst, and compresses the strings in it whose compression was deferred. src and dst must not
// overlap.
func (p *Compressor) Pack(dst, src []byte) []byte {
	done := 0
	for _, s := range p.left {
		invariant.Assert(done <= s.head && s.end <= len(src), "rdb: a string was left in another slice")
		dst = append(dst, src[done:s.head]...)
		text := src[s.from:s.end]
		if p.streams(text) {
			dst, done = p.stream(dst, text), s.end
		} else if out, ok := p.compress(dst, text); ok {
			dst, done = out, s.end
		} else {
			done = s.head
		}
	}
	p.left = p.left[:0]
	return append(dst, src[done:]...)
}

// appendString appends s, and tries to compress it now or, if compression is deferred, in Pack.
func (p *Compressor) appendString(dst, s []byte) []byte {
	if !p.later {
		if out, ok := p.compress(dst, s); ok {
			return out
		}
	}
	head := len(dst)
	dst = AppendLen(dst, uint64(len(s)))
	from := len(dst)
	dst = append(dst, s...)
	if p.later {
		p.left = append(p.left, leftString{head, from, len(dst)})
	}
	return dst
}

// compress appends s as LZF: both lengths, then the bytes. The compressed length isn't known in advance, so it reserves
// space for the largest possible one, and moves the bytes if less is needed.
func (p *Compressor) compress(dst, s []byte) ([]byte, bool) {
	if p.streams(s) { // growing step by step would leave several times its size as garbage
		dst = slices.Grow(dst, len(s)+longPiece)
	}
	start := len(dst)
	out := AppendLen(append(dst, encLZF), uint64(len(s)-compressedGain))
	out = AppendLen(out, uint64(len(s)))
	body := len(out)
	out, ok := p.lzf.Append(out, s, len(s)-compressedGain)
	if !ok {
		return dst, false
	}
	n := len(out) - body
	head := AppendLen(AppendLen(out[:start+1], uint64(n)), uint64(len(s)))
	copy(out[len(head):], out[body:])
	return out[:len(head)+n], true
}
