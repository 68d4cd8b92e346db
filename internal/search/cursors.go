package search

import (
	"math"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/rng"
)

// maxCursorBytes is the memory of all idle cursors from which new ones are refused.
const maxCursorBytes = 1 << 30

// Cursor is a query that waits for its client to read on.
type Cursor struct {
	Index   *Index
	State   any   // belongs to whoever has taken the cursor
	Bytes   int   // that State holds
	MaxIdle int64 // milliseconds

	id     int64
	parked int64 // Unix milliseconds
}

func (k *Cursor) expired(now int64) bool { return now-k.parked > k.MaxIdle || k.Index.Dropped() }

// Cursors are the idle cursors of a server. The zero value is ready, and safe for concurrent
// use. All times are in Unix milliseconds.
type Cursors struct {
	mu    sync.Mutex
	idle  map[int64]*Cursor
	bytes int
}

// Park keeps k and returns its id, which never changes. It refuses a new cursor, with a
// reply error, if the index has limit others or if memory is short.
func (t *Cursors) Park(k *Cursor, now, limit int64) (id int64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.idle == nil {
		t.idle = map[int64]*Cursor{}
	}
	switch {
	case k.id != 0:
	case k.Index.Cursors.Load() >= limit:
		return 0, command.ReplyError("Too many cursors allocated for index")
	case t.bytes+k.Bytes > maxCursorBytes:
		return 0, command.ReplyError("The open cursors take too much memory")
	}
	for k.id == 0 || t.idle[k.id] != nil {
		k.id = int64(rng.NewRandom().Uint64n(math.MaxInt32))
	}
	t.idle[k.id], k.parked, t.bytes = k, now, t.bytes+k.Bytes
	k.Index.Cursors.Add(1)
	return k.id, nil
}

func (t *Cursors) remove(k *Cursor) {
	delete(t.idle, k.id)
	t.bytes -= k.Bytes
	k.Index.Cursors.Add(-1)
}

// Take removes a cursor of ix and returns it, or nil.
func (t *Cursors) Take(ix *Index, id, now int64) *Cursor {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.idle[id]
	if k == nil || k.Index != ix || k.expired(now) {
		return nil
	}
	t.remove(k)
	return k
}

// Expire removes the cursors that were idle for too long or have lost their index, and
// counts them.
func (t *Cursors) Expire(now int64) (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range t.idle {
		if k.expired(now) {
			t.remove(k)
			n++
		}
	}
	return n
}
