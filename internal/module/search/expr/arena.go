package expr

import (
	"strings"
	"unsafe"
)

// Arena holds the short strings of one row of an aggregation, and reuses their memory for the next row. A step that
// keeps a value beyond its row must call Value.Clone.
//
// Leaving the strings to the garbage collector would make the heap grow with the rows read, and the first write to each
// new page is a page fault, which can take 50 µs in a virtual machine.
//
// The zero value is ready. It must not be copied after its first use.
type Arena struct {
	chunk []byte // the current chunk; full chunks are left to the garbage collector
}

const (
	maxShared = 256 // a longer string has its own allocation
	// A chunk is twice as large as the one before, within these bounds.
	minChunk, maxChunk = 64, 4 << 10
)

// String makes a string of a copy of b. It is valid until Rewind.
func (a *Arena) String(b []byte) Value {
	if len(b) == 0 || len(b) > maxShared {
		return String(string(b))
	}
	if size := cap(a.chunk); len(b) > size-len(a.chunk) {
		a.chunk = make([]byte, 0, max(len(b), minChunk, min(2*size, maxChunk)))
	}
	start := len(a.chunk)
	a.chunk = append(a.chunk, b...)
	return String(unsafe.String(&a.chunk[start], len(b)))
}

// Rewind lets later strings overwrite the ones made so far.
func (a *Arena) Rewind() { a.chunk = a.chunk[:0] }

// Reset lets go of the memory. The strings so far stay valid.
func (a *Arena) Reset() { a.chunk = nil }

// Clone returns v with its text copied out of any Arena. List items need no copy, because those in a row never point
// into an Arena.
func (v Value) Clone() Value {
	if len(v.text) <= maxShared {
		v.text = strings.Clone(v.text)
	}
	return v
}
