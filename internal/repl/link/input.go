package link

import (
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// streamRead is the size of the buffer at first, in bytes. It grows for a larger command or transaction, or for a
// replica that has fallen behind, and keeps that capacity up to maxStreamBuffer.
const (
	streamRead      = 256 << 10
	maxStreamBuffer = 8 << 20
)

// input holds the bytes of the stream that are not applied yet, off the Go heap. A command
// with a large value goes into a block of the keys' memory. The key and the feed then share
// that block, and nobody copies the value.
type input struct {
	bytes []byte      // the unapplied bytes, in the regular buffer or in block
	own   []byte      // the regular buffer, saved while block is in use
	block offheap.Pin // keyspace memory borrowed for a large value, or zero

	appetite int // the maximum size of one read, unless it reads a large value
}

func newInput(appetite int) *input {
	return &input{bytes: bigbuf.Alloc(streamRead), appetite: appetite}
}

func (in *input) borrowed() bool { return in.block != offheap.Pin{} }

// fill calls read once, and appends what it has read.
func (in *input) fill(read func(b []byte) (int, error)) (int, error) {
	have := len(in.bytes)
	if have == cap(in.bytes) {
		in.leaveBlock(in.bytes)
		in.bytes = bigbuf.Grow(in.bytes, 2*have)
	}
	room := in.bytes[have:cap(in.bytes)]
	if !in.borrowed() {
		room = room[:min(len(room), in.appetite)]
	}
	n, err := read(room)
	in.bytes = in.bytes[:have+n]
	if full := len(in.bytes) == cap(in.bytes); full && cap(in.bytes) < in.appetite && !in.borrowed() {
		in.bytes = bigbuf.Grow(in.bytes, in.appetite)
	}
	return n, err
}

// consume drops the first n bytes.
func (in *input) consume(n int) {
	switch old, rest := in.bytes, in.bytes[n:]; {
	case n == 0:
	case in.borrowed(): // a key may own the block now
		in.leaveBlock(rest)
	case cap(old) > maxStreamBuffer:
		in.bytes = append(bigbuf.Alloc(max(len(rest), streamRead)), rest...)
		bigbuf.Free(old)
	default:
		in.bytes = old[:copy(old, rest)]
	}
}

// expect says that bytes from..to will be a value. If it is large, the input moves to a block. It reports
// whether that has happened now.
func (in *input) expect(space *offheap.Space, from, to int) (moved bool) {
	fitsBlock := from <= offheap.HeadMax // what precedes the value has to fit into the block's head
	worthIt := to >= streamRead && to >= len(in.bytes)
	if in.borrowed() || !fitsBlock || !worthIt {
		return false
	}
	b, pin, ok := space.BorrowFor(from, to)
	if ok {
		in.own = in.bytes[:0]
		in.bytes = append(b[:0], in.bytes...)
		in.block = pin
	}
	return ok
}

// leaveBlock releases the block, if there is one, and keeps a copy of rest.
func (in *input) leaveBlock(rest []byte) {
	if in.borrowed() {
		in.bytes = append(bigbuf.Grow(in.own, len(rest)), rest...)
		in.own = nil
		in.block.Release()
	}
}

func (in *input) free() {
	in.leaveBlock(nil)
	bigbuf.Free(in.bytes)
}
