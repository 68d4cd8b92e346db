package streamlog

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// arena allocates the blocks of one stream and adds up their sizes. Trees and lists
// of names need nothing else of the stream.
type arena struct {
	h     *offheap.Heap
	bytes *uint64 // in the stream's root
}

func (a arena) alloc(n int) offheap.Ref {
	*a.bytes += uint64(offheap.RoundUp(n))
	return a.h.Alloc(n, offheap.Values)
}

func (a arena) free(r offheap.Ref) {
	*a.bytes -= uint64(a.h.Size(r))
	a.h.Free(r, offheap.Values)
}

// block is a view of a whole block, to read the listpack in it or to change it.
func (a arena) block(r offheap.Ref) []byte { return a.h.Space().Bytes(r, a.h.Size(r)) }

// list is a view of the listpack in a block, to be read.
func (a arena) list(r offheap.Ref) []byte {
	n := listpack.Bytes(a.h.Space().Bytes(r, listpack.HeaderSize))
	return a.h.Space().Bytes(r, n)
}

func (s Stream) arena() arena { return arena{s.h, &s.r.bytes} }
