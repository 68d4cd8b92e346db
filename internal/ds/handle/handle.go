// Package handle refers to the elements of stored values in 8 bytes each, without copying them.
//
// A command that sorts a collection needs an array of all its elements. A listpack.Entry takes 32 bytes, which is more
// than most elements do, and its pointer confines the array to the Go heap. A Handle has no pointer.
package handle

import (
	"sigrun/internal/base/num"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// Handle stands for an entry, as long as the entry's bytes stay valid. Its lowest two bits give the form of the rest:
//
//	integer   value:62
//	stored    offset:43 length:19   bytes in the Table's space
//	listed    index:62              any other entry, such as one that was decompressed onto the Go heap
type Handle uint64

// None stands for no entry.
const None Handle = 0

const (
	integer = 1 + iota
	stored
	listed

	formBits   = 2
	lengthBits = 19
)

// Table makes and resolves handles. It is not safe for concurrent use.
type Table struct {
	Space  *offheap.Space // may be nil
	listed []listpack.Entry
}

// Add returns a handle for e.
func (t *Table) Add(e listpack.Entry) Handle {
	if e.IsInt && e.Int<<formBits>>formBits == e.Int {
		return Handle(e.Int)<<formBits | integer
	}
	if offset, ok := t.Space.Offset(e.Bytes()); ok && !e.IsInt && len(e.Bytes()) < 1<<lengthBits {
		return Handle(offset<<lengthBits|uint64(len(e.Bytes())))<<formBits | stored
	}
	t.listed = append(t.listed, e)
	return Handle(len(t.listed)-1)<<formBits | listed
}

// Get returns the entry for a handle of t, or the empty text for None.
func (t *Table) Get(h Handle) listpack.Entry {
	rest := uint64(h >> formBits)
	switch h & (1<<formBits - 1) {
	case integer:
		return listpack.Entry{Int: int64(h) >> formBits, IsInt: true}
	case stored:
		return listpack.TextEntry(t.Space.View(rest>>lengthBits, int(rest&(1<<lengthBits-1))))
	case listed:
		return t.listed[rest]
	}
	return listpack.Entry{}
}

// Text returns the text of the entry. An integer is formatted into the given buffer.
func (t *Table) Text(h Handle, room *[num.MaxIntLen]byte) []byte {
	e := t.Get(h)
	if e.IsInt {
		return num.AppendInt(room[:0], e.Int)
	}
	return e.Bytes()
}
