package search

import (
	"math"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/search/index"
)

const errCursorMemory = command.ReplyError("OOM Open cursors use too much memory. Read them to the end, " +
	"or close them with FT.CURSOR DEL")

// Cursor is a suspended query that waits for the client's next FT.CURSOR READ.
type Cursor struct {
	Index       *Index
	Request     *Request
	ResumePoint *index.ResumePoint // position in the index; nil unless iterating over it
	State       any                // owned by the command that has taken the cursor
	Bytes       int                // memory held by State
	MaxIdle     int64              // milliseconds

	id       int64
	parked   clock.UnixMilli // when the cursor last became idle
	admitted int64           // largest size that Park has accepted, in resident bytes
}

// Close ends a cursor that is not parked.
func (k *Cursor) Close() {
	if k.ResumePoint != nil {
		k.ResumePoint.Close()
	}
}

func (k *Cursor) expired(now clock.UnixMilli) bool {
	lostPosition := k.ResumePoint != nil && k.ResumePoint.Closed()
	return now.MillisSince(k.parked) > k.MaxIdle || k.Index.Dropped() || lostPosition
}

// Cursors are the idle cursors of a server. They are safe for concurrent use. All times are in Unix
// milliseconds.
type Cursors struct {
	service *Service

	mu    sync.Mutex
	idle  map[int64]*Cursor
	bytes int64 // resident memory of all idle cursors
}

// Park stores k as an idle cursor and returns its id, which never changes. It returns a reply error if k is new and the
// index already has limit cursors, or if k has grown and memory is short.
func (t *Cursors) Park(k *Cursor, now clock.UnixMilli, limit int64) (id int64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.idle == nil {
		t.idle = map[int64]*Cursor{}
	}
	size := Resident(k.Bytes)
	switch {
	case k.id == 0 && k.Index.Usage.Cursors.Load() >= limit:
		return 0, command.Errorf("INDEX_CURSOR_LIMIT of %d has been reached for an index", limit)
	case size > k.admitted && !t.admits(size):
		return 0, errCursorMemory
	}
	k.admitted = max(k.admitted, size)
	for k.id == 0 || t.idle[k.id] != nil {
		k.id = int64(rng.NewRandom().Uint64n(math.MaxInt32))
	}
	t.idle[k.id] = k
	k.parked = now
	t.count(k, 1)
	return k.id, nil
}

// Idle cursors may always use 1/cursorDivisor of the memory. Beyond that they get only free memory, up to half of the
// total, so that they cannot force keys to be evicted.
const cursorDivisor = 8

// admits reports whether the idle cursors may take so many more resident bytes.
func (t *Cursors) admits(size int64) bool {
	m := t.service.Memory()
	total := t.bytes + size
	isFree := m.MaxMemory == 0 || size <= m.Free()-m.reserve()
	return total <= max(m.Size()/cursorDivisor, minWriteLimit) || isFree && total <= m.Size()/2
}

// count adds k to the totals, or takes it out with a sign of -1.
func (t *Cursors) count(k *Cursor, sign int64) {
	t.bytes += sign * Resident(k.Bytes)
	k.Index.Charge(sign * Resident(k.Bytes))
	k.Index.Usage.Cursors.Add(sign)
}

func (t *Cursors) remove(k *Cursor) {
	delete(t.idle, k.id)
	t.count(k, -1)
}

// Len returns the number of idle cursors. Those that have lost their index count until the next Expire.
func (t *Cursors) Len() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return int64(len(t.idle))
}

// Take removes a cursor of ix and returns it, or nil. The caller parks or closes it.
func (t *Cursors) Take(ix *Index, id int64, now clock.UnixMilli) *Cursor {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.idle[id]
	if k == nil || k.Index != ix || k.expired(now) {
		return nil
	}
	t.remove(k)
	return k
}

// Expire closes the cursors that were idle for too long or have lost their index, and
// counts them.
func (t *Cursors) Expire(now clock.UnixMilli) (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range t.idle {
		if k.expired(now) {
			t.remove(k)
			k.Close()
			n++
		}
	}
	return n
}
