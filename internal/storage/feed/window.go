package feed

import (
	"math/bits"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// Every write appends while it holds its partition. With one lock around the copy, all loops would take turns here, and
// a thread that loses its core during the copy would stop them all.
//
// So a unit that fits into the last chunk only reserves its bytes there, with one compare-and-swap, and is copied
// afterwards. (An atomic addition would not do: whether a unit needs a SELECT depends on the unit before it.) Feed.mu
// is left for what happens about once in a chunk. Its holder closes the window first, and then has the end to itself.
//
// End includes the reservations whose copies are under way. That is right for a barrier, which has to cover every
// change that a client may have seen. But whoever wants to read those bytes, or to free their chunk, has to wait for
// the copies. For that, an appender holds a lock of its own loop from before its reservation until after its copy.

// window is the free part of the last chunk. It is never reused, so a late appender can only find it closed.
type window struct {
	start uint64 // the offset of buf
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

// tryAppend is Feed.append for a text without parts. It fails if w is closed or too full.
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

// appendHead appends what precedes a unit for database db, when the unit before it has left selected.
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
	f.window.Store(nil) // last, or End would move back
}

// copyLocks tells who may be copying into a reservation. Loops share a lock only if there are more than 64.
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

// await returns once all bytes are in place that were reserved before the call.
func (c *copyLocks) await() {
	for used := c.used.Load(); used != 0; used &= used - 1 {
		c.locks[bits.TrailingZeros64(used)].AwaitHolder()
	}
}
