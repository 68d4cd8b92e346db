package feed

import (
	"math/bits"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// Every write appends to the feed while it holds its partition. One lock around the copy would serialize all event
// loops, and a thread that is preempted during the copy would stall them all.
//
// So a unit that fits into the last chunk only reserves its bytes there, with one compare-and-swap, and is copied
// afterwards. (An atomic addition would not do: whether a unit needs a SELECT depends on the unit before it.) Feed.mu
// is needed only about once per chunk. Its holder closes the window first, and then has exclusive access to the end of
// the feed.
//
// End includes reservations that are still being copied. That is right for a barrier, which has to cover every change
// that a client may have seen. But reading those bytes, or freeing their chunk, must wait for the copies. So an
// appender holds its loop's copy lock from before the reservation until after the copy.

// window is the free part of the last chunk. It is never reused, so a late appender can only find it closed.
type window struct {
	start uint64 // feed offset of buf[0]
	buf   []byte
	_     [cacheLine]byte
	state atomic.Uint64 // a windowState
	_     [cacheLine]byte
}

const cacheLine = 64

// windowState has the number of reserved bytes in its low 31 bits, then the bit closed, and then the selected database.
type windowState uint64

const closed = 1 << 31

func stateOf(used, db int) uint64 { return uint64(db)<<32 | uint64(used) }

func (s windowState) used() int { return int(s % closed) }
func (s windowState) db() int   { return int(s >> 32) }

// tryAppend reserves space in w and copies text there, preceded by MULTI and SELECT as needed. text starts in database
// db and ends in lastDB. It fails if w is closed or too full.
func (w *window) tryAppend(db, lastDB int, multi bool, text []byte) (end uint64, ok bool) {
	var room [maxHead]byte
	for {
		state := windowState(w.state.Load())
		head := appendHead(room[:0], multi, state.db(), db)
		from := state.used()
		to := from + len(head) + len(text)
		if state&closed != 0 || to > len(w.buf) {
			return 0, false
		}
		if w.state.CompareAndSwap(uint64(state), stateOf(to, lastDB)) {
			copy(w.buf[from:], head)
			copy(w.buf[from+len(head):], text)
			return w.start + uint64(to), true
		}
	}
}

// maxHead is the most bytes that appendHead appends.
const maxHead = 64

// appendHead appends the prefix of a unit: MULTI if multi is set, and SELECT if db is not the selected database.
func appendHead(dst []byte, multi bool, selected, db int) []byte {
	if multi {
		dst = append(dst, Multi...)
	}
	if db != selected {
		dst = AppendSelect(dst, db)
	}
	return dst
}

// openWindow lets appenders use the rest of the last chunk. REQUIRES: f.mu, and the window is closed.
func (f *Feed) openWindow() {
	invariant.Assert(uint64(f.db) < 1<<31, "feed: the selected database does not fit a window")
	end := f.end.Load()
	w := &window{start: end, buf: f.tail.buf[end-f.tail.start:]}
	w.state.Store(stateOf(0, f.db))
	f.window.Store(w)
}

// closeWindow makes appenders take f.mu, and brings f.end and f.db up to date. REQUIRES: f.mu.
func (f *Feed) closeWindow() {
	w := f.window.Load()
	if w == nil {
		return
	}
	state := windowState(w.state.Or(closed))
	f.end.Store(w.start + uint64(state.used()))
	f.db = state.db()
	f.window.Store(nil) // must come last, or End could move backwards
}

// copyLocks has one lock per event loop, which an appender holds while it copies into its reservation. Loops share a
// lock only if there are more than 64.
type copyLocks struct {
	used  atomic.Uint64 // bit i: locks[i] has been used
	locks [64]struct {
		_ [cacheLine]byte
		thread.Mutex
	}
}

// of returns the lock for the appenders of a loop, which may be any number.
func (c *copyLocks) of(loop int) *thread.Mutex {
	i := uint(loop) % uint(len(c.locks))
	if c.used.Load()>>i&1 == 0 {
		c.used.Or(1 << i)
	}
	return &c.locks[i].Mutex
}

// await waits until all bytes that were reserved before the call have been copied.
func (c *copyLocks) await() {
	for used := c.used.Load(); used != 0; used &= used - 1 {
		c.locks[bits.TrailingZeros64(used)].AwaitHolder()
	}
}
