package bigbuf

import (
	"math"
	"sync/atomic"
	"unsafe"
)

const (
	arenaSize  = min(4<<30, math.MaxInt/2+1) // address space per arena, in bytes
	arenaSmall = 2 << 20                     // bytes at the front that never become huge pages
	arenaSpare = 256 << 10                   // bytes of memory that an idle arena keeps
	arenaStart = 16 << 10                    // first capacity on the Go heap
	// arenasMax keeps slow readers, each of whom may hold an arena, from using up the addresses
	// of the process.
	arenasMax = 2048
)

var arenas atomic.Int32 // number of arenas that are mapped and in use

// Arena backs a reusable append buffer with gigabytes of reserved address space, so append never moves it, and N bytes
// take N bytes of memory. If the slice outgrows that space, or none is available, append moves it to the Go heap and
// everything else works the same. A round is the time between two calls of Reset.
//
// Methods take the slice as it is now. The zero Arena is ready for Reset(nil). It belongs
// to one goroutine at a time.
type Arena struct {
	mapping
	shared *Shared // held until Reset, if Share was called in this round
	peak   int     // the longest slice since the last Shrink
	closed bool
}

func (a *Arena) holds(b []byte) bool { return a.b != nil && unsafe.SliceData(b) == &a.b[0] }

// Share keeps what has been appended so far alive and unchanged until the caller releases the
// result, whose Bytes are empty: the caller takes its own views. The round may go on.
func (a *Arena) Share() *Shared {
	if a.shared == nil {
		a.shared = Share(nil)
	}
	a.shared.Hold()
	return a.shared
}

// Reset ends a round and returns the empty slice for the next one.
func (a *Arena) Reset(b []byte) []byte {
	a.peak = max(a.peak, len(b))
	a.used = max(a.used, len(b))
	if a.shared == nil && b != nil && len(b) <= keptEach {
		return b[:0]
	}
	a.release(len(b))
	if !a.closed && arenas.Load() < arenasMax {
		a.mapping = mappings.take(arenaSize, func(int) []byte { return mapArena() })
	}
	if a.b == nil { // growing from the start each round would cost more than the output itself
		return make([]byte, 0, min(max(arenaStart, len(b)), arenaSmall))
	}
	arenas.Add(1)
	return a.b[:0]
}

// release gives up the mapping. Holders of a Share may still need the first n bytes.
func (a *Arena) release(n int) {
	s := a.shared
	if s == nil {
		s = Share(nil)
	}
	if a.b != nil {
		a.keep(2*n + arenaSmall) // a slow reader must not pin pages left from earlier rounds
		b, used := a.b[:min(n, arenaSize)], min(a.used, arenaSize)
		s.free = func() {
			mappings.put(b, used)
			arenas.Add(-1)
		}
	}
	a.mapping, a.shared = mapping{}, nil
	s.Release()
}

// keep returns the pages after the first n bytes to the OS. It ignores a.used, because bytes that were appended and
// then truncated have touched pages too.
func (a *Arena) keep(n int) {
	n = roundUp(n)
	if n < len(a.b) {
		dropPages(a.b[n:])
		a.used = min(a.used, n)
	}
}

// Shrink gives back memory that no round has needed since the last call. b is empty; the result
// replaces it.
func (a *Arena) Shrink(b []byte) []byte {
	need := max(arenaSpare, 2*a.peak)
	a.peak = 0
	switch {
	case a.holds(b):
		a.keep(need)
	case cap(b) > 2*need:
		return a.Reset(nil)
	}
	return b
}

// Close ends a round and gives up the mapping. Later rounds use the Go heap.
func (a *Arena) Close(b []byte) {
	a.closed = true
	a.release(len(b))
}

// WithArena lends use an empty slice that grows in place, for temporary bytes of unknown size. use returns the slice
// as it has become, and must keep no view of it. Each call costs a system call.
func WithArena(use func(b []byte) []byte) {
	var a Arena
	b := a.Reset(nil)
	defer func() { a.Close(b) }()
	b = use(b)
}
