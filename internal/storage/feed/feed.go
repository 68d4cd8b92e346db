// Package feed is the single ordered stream of effects. It holds what write commands did, as whole RESP commands,
// addressed by offset in bytes.
//
// All event loops produce effects at once. The AOF, each replica and a quorum group need them in one order, and each
// takes them at its own pace. The obvious design gives each consumer a buffer. But then a write costs one copy for each
// consumer, replicas that lag hold the same bytes several times, and a lock must span all the buffers to keep their
// orders equal.
//
// So the bytes are stored once, in a list of chunks, and a consumer is only an offset into that list (a [Reader]):
//
//	          Start                                            End
//	            |                                               |
//	chunks  [#########]->[#########]->[#######################..|......]
//	                          ^                      ^
//	                        reader                 reader
//
// Whether a write is on disk, or has reached a replica, is then a comparison of two offsets.
//
// An appender adds a unit: the effects of one command, transaction or script. It reserves space after End and copies
// the unit there, concurrently with other appenders (window.go). A reader uses the bytes before End in place. It takes
// the feed's lock only to get from one chunk to the next, so a slow disk or socket never holds up an appender. Large
// values are not copied: the block that holds such a value becomes a chunk itself (see [Commands]).
//
// A chunk is freed when all readers have passed it and the backlog, which serves replicas that reconnect, no longer
// reaches it. The feed sets no limit of its own. The owner of a reader that lags has to close it or slow the writers.
//
// Invariants:
//
//  1. End only advances, and never stops within a unit.
//  2. Bytes that a reader has been given never change.
//  3. All chunks but the last are full, and each starts where the previous one ends.
//  4. A chunk stays in the list until every reader has passed it.
package feed

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// chunkSize is the size of a regular chunk in bytes. A chunk that wraps a large shared buffer can have any size.
const chunkSize = 256 << 10

// spareChunks is how many chunks are kept for reuse.
const spareChunks = 8

// noDB means that no database is selected, so the next effect must be preceded by a SELECT.
const noDB = -1

// Pos is a position in the feed between two units.
type Pos struct {
	Offset uint64 // in bytes
	DB     int    // database selected at Offset; -1 if a SELECT follows
}

// Feed is the ordered stream of all effects. It is safe for concurrent use.
type Feed struct {
	window  atomic.Pointer[window] // nil while no window is open; written under mu
	enabled atomic.Bool            // there are readers or a backlog; written under mu
	backlog atomic.Uint64          // how many of the latest bytes to keep even without readers; written under mu
	copies  copyLocks

	mu      sync.Mutex
	end     atomic.Uint64 // offset after the last byte, not counting an open window
	head    *chunk        // oldest chunk; nil while the feed is not enabled
	tail    *chunk        // newest chunk
	db      int           // database selected at the offset end, or noDB
	readers map[*Reader]struct{}
	spare   []*chunk
}

// chunk is a run of the feed's bytes. buf is as long as the chunk can get.
type chunk struct {
	start uint64
	buf   []byte
	held  *bigbuf.Shared // keeps buf alive; nil if it lies on the Go heap
	next  *chunk         // guarded by Feed.mu
}

func (c *chunk) end() uint64 { return c.start + uint64(len(c.buf)) }

// New returns an empty feed that begins at offset start.
func New(start uint64) *Feed {
	f := &Feed{db: noDB, readers: map[*Reader]struct{}{}}
	f.end.Store(start)
	return f
}

// Enabled reports whether the feed has a reader or a backlog. If not, effects need not even be encoded. NewReader, Tail
// and SetBacklog enable the feed. Call them with all partitions locked, so that no command is halfway done.
func (f *Feed) Enabled() bool { return f.enabled.Load() }

// End is the offset after the last byte.
func (f *Feed) End() uint64 {
	if w := f.window.Load(); w != nil {
		return w.start + uint64(windowState(w.state.Load()).used())
	}
	return f.end.Load()
}

// Append copies p into the feed and returns the offset after it. p is one unit of whole
// RESP commands for database db, and must leave db selected. If the previous unit left
// another database selected, Append inserts a SELECT before p, or after its leading
// MULTI. While the feed is not Enabled, the bytes are dropped and the offset stays the
// same.
//
// Call it while the affected keys are locked, so that the effects of commands that
// share a key appear in execution order.
func (f *Feed) Append(db int, p []byte) (end uint64) {
	if invariant.Enabled {
		(&Commands{text: p}).check()
	}
	p, multi := bytes.CutPrefix(p, []byte(Multi))
	return f.append(&Unit{db: db, current: db, commands: Commands{text: p}}, multi)
}

// append adds u, after a MULTI if multi is set.
func (f *Feed) append(u *Unit, multi bool) (end uint64) {
	if end, ok := f.appendToWindow(u, multi); ok {
		return end
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// Many loops find a window full at about the same time, and only the first has to replace it.
	if end, ok := f.appendToWindow(u, multi); ok {
		return end
	}
	if !f.enabled.Load() {
		return f.end.Load()
	}
	f.closeWindow()
	defer f.openWindow()
	var room [maxHead]byte
	at := f.put(f.end.Load(), appendHead(room[:0], multi, f.db, u.db))
	f.db = u.current
	c := &u.commands
	done := 0
	for _, p := range c.parts {
		at, done = f.putShared(f.put(at, c.text[done:p.at]), p.bytes), p.at
	}
	at = f.put(at, c.text[done:])
	f.publish(at)
	return at
}

func (f *Feed) appendToWindow(u *Unit, multi bool) (end uint64, ok bool) {
	w := f.window.Load()
	if w == nil || len(u.commands.parts) > 0 {
		return 0, false
	}
	copying := f.copies.of(u.Loop)
	copying.Lock()
	end, ok = w.tryAppend(u.db, u.current, multi, u.commands.text)
	copying.Unlock()
	return end, ok
}

// publish makes the bytes before offset at visible to readers. REQUIRES: f.mu, and the window is closed.
func (f *Feed) publish(at uint64) {
	invariant.Assert(f.end.Load() <= at && at <= f.tail.end(), "feed: the end moves back, or beyond the last chunk")
	f.end.Store(at)
	// The backlog may no longer reach into the oldest chunk. Free that chunk here, since there may be no reader to do
	// it.
	if f.head != f.tail {
		f.settle()
	}
}

// Relay adds bytes of the primary's stream unchanged. p ends with a whole command after
// which database db is selected. Unlike Append it never adds a SELECT, so that the
// offsets here are those of the primary.
func (f *Feed) Relay(db int, p []byte) (end uint64) { return f.RelayFrom(nil, db, p, false) }

// RelayFrom appends bytes of the primary's stream like Relay. If p is large and allocated in space, it is pinned
// instead of copied. If drain is set, p is undefined afterwards, and a huge p takes its memory only once.
func (f *Feed) RelayFrom(space *offheap.Space, db int, p []byte, drain bool) (end uint64) {
	var large []*bigbuf.Shared
	rest := p
	if len(p) > partMin {
		// The last line end gets a regular chunk. The feed could not let go of a pinned value in its last chunk.
		end := len(p) - len("\r\n")
		large = share(space, p[:end], drain && len(p) > drainMin) // a copy should not happen under the lock
		rest = p[end:]
		defer func() {
			for _, s := range large {
				s.Release()
			}
		}()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeWindow()
	f.db = db
	at := f.end.Load()
	if !f.enabled.Load() {
		// Nobody needs the bytes, but the offset has to keep pace with the primary.
		at += uint64(len(p))
		f.end.Store(at)
		return at
	}
	for _, s := range large {
		at = f.putShared(at, s)
	}
	at = f.put(at, rest)
	f.publish(at)
	return at
}

// drainMin is the size in bytes from which giving back the pages of a buffer is worth having to fault them in again.
const drainMin = 16 * chunkSize

// share pins p, or else copies it in pieces, which the feed can free one by one.
func share(space *offheap.Space, p []byte, drain bool) (pieces []*bigbuf.Shared) {
	if s := bigbuf.Pin(space, p); s != nil {
		return append(pieces, s)
	}
	_, mayBeAValue := space.Offset(p) // a key may have taken over the block
	for piece := range slices.Chunk(p, chunkSize) {
		pieces = append(pieces, bigbuf.Keep(nil, piece))
		if drain && !mayBeAValue {
			bigbuf.Discard(piece)
		}
	}
	return pieces
}

// SnapshotPos returns the current end of the feed. With all partitions locked, this is the position of a snapshot
// started now. If mark is not nil, it is called with that position before anything more can be appended. mark must not
// use the feed.
func (f *Feed) SnapshotPos(mark func(Pos)) Pos {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeWindow()
	pos := Pos{Offset: f.end.Load(), DB: f.db}
	if mark != nil {
		mark(pos)
	}
	return pos
}

// Reselect makes the next Append select its database again, for a reader that starts
// here and has seen no SELECT.
func (f *Feed) Reselect() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeWindow()
	f.db = noDB
}

// AppendControl appends commands that need no SELECT, such as PING.
func (f *Feed) AppendControl(p []byte) { f.AppendControlFunc(func() []byte { return p }) }

// AppendControlFunc appends the commands that encode returns, without a SELECT, and returns the offset after them.
// encode runs with appends blocked, so its result can describe everything before it. It must not use the feed.
func (f *Feed) AppendControlFunc(encode func() []byte) (end uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeWindow()
	p := encode()
	if invariant.Enabled {
		(&Commands{text: p}).check()
	}
	if f.enabled.Load() {
		f.publish(f.put(f.end.Load(), p))
	}
	return f.end.Load()
}

// SetBacklog keeps the last n bytes readable even without a reader; 0 keeps none.
func (f *Feed) SetBacklog(n uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.backlog.Store(n)
	f.settle()
}

// TrimBacklog frees all of the backlog but about its last n bytes. The backlog then grows again.
func (f *Feed) TrimBacklog(n uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	size := f.backlog.Load()
	f.backlog.Store(min(n, size))
	f.settle()
	f.backlog.Store(size)
}

// Unpin frees the backlog through its last chunk that may be a stored value of size bytes.
func (f *Feed) Unpin(size int) {
	var end uint64
	f.mu.Lock()
	for c := f.head; c != nil; c = c.next {
		if c.held != nil && len(c.buf) >= size/2 {
			end = c.end()
		}
	}
	f.mu.Unlock()
	if end > 0 {
		f.TrimBacklog(f.End() - end)
	}
}

// Expect frees the part of the backlog that n more bytes are going to push out.
func (f *Feed) Expect(n int) {
	size := f.backlog.Load()
	f.TrimBacklog(size - min(size, uint64(n)))
}

// Retained returns how many bytes the feed holds for its readers and its backlog.
func (f *Feed) Retained() int64 {
	start := f.Start() // read first, so that it cannot exceed End
	return int64(f.End() - start)
}

// HasBacklog reports whether the feed keeps a backlog, as it does for replicas.
func (f *Feed) HasBacklog() bool { return f.backlog.Load() > 0 }

// Start is the offset of the oldest byte that a new reader can begin with.
func (f *Feed) Start() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.settle() // appends through a window do not free old chunks
	return f.start()
}

// start returns the offset of the oldest retained byte. REQUIRES: f.mu.
func (f *Feed) start() uint64 {
	if f.head == nil {
		return f.end.Load()
	}
	return f.head.start
}

// put copies p into the chunks from offset at on, and returns the offset after
// it. REQUIRES: f.mu.
func (f *Feed) put(at uint64, p []byte) uint64 {
	for {
		n := copy(f.tail.buf[at-f.tail.start:], p)
		at += uint64(n)
		p = p[n:]
		if len(p) == 0 {
			return at
		}
		f.grow(at)
	}
}

// putShared appends s at offset at, and returns the offset after it. It copies only what fits into the last chunk; the
// rest becomes a new chunk that refers to s. REQUIRES: f.mu.
func (f *Feed) putShared(at uint64, s *bigbuf.Shared) uint64 {
	p := s.Bytes()
	// The last chunk is filled first. Readers use its length without the lock, so it cannot be shortened.
	if n := copy(f.tail.buf[at-f.tail.start:], p); n < len(p) {
		s.Hold()
		f.link(&chunk{buf: p[n:], held: s}, at+uint64(n))
	}
	return at + uint64(len(p))
}

// grow adds an empty chunk that begins at offset start. REQUIRES: f.mu.
func (f *Feed) grow(start uint64) {
	var c *chunk
	if n := len(f.spare); n > 0 {
		c, f.spare = f.spare[n-1], f.spare[:n-1]
	} else {
		c = &chunk{buf: make([]byte, chunkSize)}
	}
	f.link(c, start)
}

// link makes c the last chunk, at offset start. REQUIRES: f.mu.
func (f *Feed) link(c *chunk, start uint64) {
	c.start, c.next = start, nil
	if f.tail == nil {
		f.head = c
	} else {
		invariant.Assert(f.tail.end() == start, "feed: a gap between two chunks")
		f.tail.next = c
	}
	f.tail = c
}

// settle releases the chunks that are no longer needed, and enables or disables the
// feed. REQUIRES: f.mu.
func (f *Feed) settle() {
	on := len(f.readers) > 0 || f.backlog.Load() > 0
	switch {
	case !on:
		f.dropAll()
	case f.head == nil:
		f.grow(f.end.Load())
	}
	f.enabled.Store(on)
	// The last chunk stays even if it has been read: the next append and new readers start there.
	for on && f.head != f.tail && !f.needed(f.head) {
		f.dropHead()
	}
}

// dropHead frees the oldest chunk. REQUIRES: f.mu.
func (f *Feed) dropHead() {
	f.copies.await() // a descheduled appender may still be copying into this chunk
	c := f.head
	f.head = c.next
	switch {
	case c.held != nil:
		c.held.Release()
	case len(f.spare) < spareChunks:
		poison(c.buf)
		c.next, f.spare = nil, append(f.spare, c)
	}
}

// dropAll frees all chunks. The database stays selected, because a relayed stream goes on without a new SELECT.
// REQUIRES: f.mu.
func (f *Feed) dropAll() {
	f.closeWindow()
	for f.head != nil {
		f.dropHead()
	}
	f.tail, f.spare = nil, nil
}

// needed tells whether a reader is in c or the backlog reaches into it; c is
// the oldest chunk. REQUIRES: f.mu.
func (f *Feed) needed(c *chunk) bool {
	if c.end()+f.backlog.Load() > f.End() {
		return true
	}
	for r := range f.readers {
		// A reader's offset changes without the lock, so only its chunk may be examined here.
		if r.at == c {
			return true
		}
	}
	return false
}

// NewReader returns a reader that starts at offset from, which must be between Start and End. If it is called with
// End() while all partitions are locked, the reader sees exactly the writes after that moment.
func (f *Feed) NewReader(from uint64) (*Reader, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if first, end := f.start(), f.End(); from < first || from > end {
		return nil, fmt.Errorf("feed: offset %d is outside the available range %d to %d", from, first, end)
	}
	return f.open(from), nil
}

// Tail returns a reader that starts at the end of the feed, and that position.
func (f *Feed) Tail() (*Reader, Pos) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeWindow()
	pos := Pos{Offset: f.end.Load(), DB: f.db}
	return f.open(pos.Offset), pos
}

// open registers a new reader at offset from, which the feed holds. REQUIRES: f.mu.
func (f *Feed) open(from uint64) *Reader {
	r := &Reader{feed: f, off: from}
	f.readers[r] = struct{}{}
	if f.head == nil {
		f.settle()
	}
	r.at = f.head
	r.walk()
	return r
}
