package expr

import "strings"

// Arena makes strings with one allocation for many. Most values of an aggregation are needed only for their own row.
// One that is kept would keep its neighbors in memory too, so its holder calls Value.Clone.
//
// The zero value is ready. It must not be copied after its first use.
type Arena struct {
	chunk strings.Builder // it only appends, so the strings in it never change
}

const (
	maxShared = 256 // a longer string has its own allocation
	// A chunk is twice as large as the one before, within these bounds.
	minChunk, maxChunk = 64, 4 << 10
)

// String makes a string of a copy of b.
func (a *Arena) String(b []byte) Value {
	if len(b) > maxShared {
		return String(string(b))
	}
	if size := a.chunk.Cap(); len(b) > size-a.chunk.Len() {
		a.chunk.Reset()
		a.chunk.Grow(max(len(b), minChunk, min(2*size, maxChunk)))
	}
	start := a.chunk.Len()
	a.chunk.Write(b)
	return String(a.chunk.String()[start:])
}

// Reset lets go of the memory. The strings so far stay valid.
func (a *Arena) Reset() { a.chunk.Reset() }

// Clone returns v with a text that lies in no Arena. The items of a list never do.
func (v Value) Clone() Value {
	if len(v.text) <= maxShared {
		v.text = strings.Clone(v.text)
	}
	return v
}
