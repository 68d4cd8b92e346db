package aof

import (
	"sync"

	"sigrun/internal/sys/offheap"
)

// blocks are the buffers of commands with a large value. They are borrowed from the keys'
// memory, so that the key can keep the value where it was read.
type blocks struct {
	space *offheap.Space // nil lends nothing

	mu   sync.Mutex
	lent []lentBlock // in the order of the file
}

type lentBlock struct {
	off int64 // of its command in the file
	pin offheap.Pin
}

// borrow returns a buffer for the command at offset off, whose bytes from..to are its value, or
// nil.
func (b *blocks) borrow(off int64, from, to int) []byte {
	if b.space == nil || from > offheap.HeadMax {
		return nil
	}
	buf, pin, ok := b.space.BorrowFor(from, to)
	if ok {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.lent = append(b.lent, lentBlock{off, pin})
	}
	return buf
}

// release ends the buffers that begin before offset off.
func (b *blocks) release(off int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for ; len(b.lent) > 0 && b.lent[0].off < off; b.lent = b.lent[1:] {
		b.lent[0].pin.Release()
	}
}
