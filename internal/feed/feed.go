// Package feed is the single ordered stream of effects. It holds what write commands
// did, as whole RESP commands, addressed by offset in bytes. Each reader
// has its own offset. The AOF is one reader, and each replica is another.
//
//	          start                                            End
//	            |                                               |
//	chunks  [#########]->[#########]->[#######################..|......]
//	                          ^                      ^
//	                        reader                 reader
//
// An appender copies its bytes into the last chunk under a short lock, and then
// publishes the new End. Readers see only bytes below End, and read them in place
// without the lock. A chunk is reused once all readers have passed it and the backlog
// no longer needs it.
//
// Invariants: (1) End only advances, by one whole unit at a time, so a reader never
// sees part of a command or of a transaction appended as one unit; (2) bytes below End
// never change; (3) all chunks but the last are full, and each starts where the
// previous one ends.
package feed

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"

	"sigrun/internal/bigbuf"
	"sigrun/internal/invariant"
)

// chunkSize is the size of a chunk in bytes, unless it is a part of some Commands.
const chunkSize = 256 << 10

// spareChunks is how many chunks are kept for reuse.
const spareChunks = 8

// noDB is the selected database when none is: the next effect must select.
const noDB = -1

// Pos is a position in the feed between two units.
type Pos struct {
	Offset uint64 // bytes before it
	DB     int    // database selected there, -1 if the bytes that follow select one
}

// Log stores the feed. It is safe for concurrent use.
type Log struct {
	end     atomic.Uint64 // offset after the last published byte; written under mu
	enabled atomic.Bool   // somebody reads: readers or a backlog; written under mu
	keeps   atomic.Bool   // backlog > 0; written under mu

	mu      sync.Mutex
	head    *chunk // oldest, nil while nobody reads
	tail    *chunk // newest
	db      int    // selected by the last effect, or noDB
	backlog uint64 // bytes before end to keep though nobody reads them
	readers map[*Reader]struct{}
	spare   []*chunk
}

// chunk is a run of the feed's bytes. buf is as long as the chunk can get.
type chunk struct {
	start uint64
	buf   []byte
	held  *bigbuf.Shared // keeps buf alive; nil if it lies on the Go heap
	next  *chunk         // guarded by Log.mu
}

func (c *chunk) end() uint64 { return c.start + uint64(len(c.buf)) }

// New returns an empty feed that begins at offset start.
func New(start uint64) *Log {
	l := &Log{db: noDB, readers: map[*Reader]struct{}{}}
	l.end.Store(start)
	return l
}

// Enabled reports whether the feed has a reader. While it is false, effects need not
// even be encoded. NewReader, Tail and SetBacklog enable the feed. Call them inside a
// cut of the keyspace, so that no command is halfway done.
func (l *Log) Enabled() bool { return l.enabled.Load() }

// End is the offset after the last byte.
func (l *Log) End() uint64 { return l.end.Load() }

// Append copies p into the feed and returns the offset after it. p is one unit of whole
// RESP commands for database db, and must leave db selected. If the previous unit left
// another database selected, Append inserts a SELECT before p, or after its leading
// MULTI. While the feed has no reader, the bytes are dropped and the offset stays the
// same.
//
// Call it while the affected keys are locked, so that the effects of commands that
// share a key appear in execution order.
func (l *Log) Append(db int, p []byte) (end uint64) {
	if invariant.Enabled {
		checkUnit(p)
	}
	p, multi := bytes.CutPrefix(p, []byte(Multi))
	return l.append(db, db, multi, &Commands{text: p})
}

// append adds c as one unit, after a MULTI if multi is set. It begins in db and ends in lastDB.
func (l *Log) append(db, lastDB int, multi bool, c *Commands) (end uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.enabled.Load() {
		return l.end.Load()
	}
	at := l.end.Load()
	if multi {
		at = l.put(at, []byte(Multi))
	}
	if db != l.db {
		var b [48]byte
		at = l.put(at, AppendSelect(b[:0], db))
	}
	l.db = lastDB
	done := 0
	for _, p := range c.parts {
		at, done = l.putShared(l.put(at, c.text[done:p.at]), p.bytes), p.at
	}
	at = l.put(at, c.text[done:])
	l.publish(at)
	return at
}

// publish shows readers the bytes before offset at. REQUIRES: l.mu.
func (l *Log) publish(at uint64) {
	l.end.Store(at)
	if l.head != l.tail {
		l.settle()
	}
}

// Relay adds bytes of the primary's stream unchanged. p ends with a whole command after
// which database db is selected. Unlike Append it never adds a SELECT, so that the
// offsets here are those of the primary.
func (l *Log) Relay(db int, p []byte) (end uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.db = db
	at := l.end.Load()
	if !l.enabled.Load() {
		at += uint64(len(p))
		l.end.Store(at)
		return at
	}
	at = l.put(at, p)
	l.publish(at)
	return at
}

// Cut returns the current end of the feed. Inside a cut of the keyspace, this is the
// snapshot's position. If mark is not nil, it is called with that position before
// anything more can be appended. It must not use the feed.
func (l *Log) Cut(mark func(Pos)) Pos {
	l.mu.Lock()
	defer l.mu.Unlock()
	pos := Pos{Offset: l.end.Load(), DB: l.db}
	if mark != nil {
		mark(pos)
	}
	return pos
}

// Reselect makes the next Append select its database again, for a reader that starts
// here and has seen no SELECT.
func (l *Log) Reselect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.db = noDB
}

// AppendControl is Append for commands that work in any database, such as PING.
func (l *Log) AppendControl(p []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.enabled.Load() {
		l.publish(l.put(l.end.Load(), p))
	}
}

// SetBacklog keeps the last n bytes readable even without a reader; 0 keeps none.
func (l *Log) SetBacklog(n uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.backlog = n
	l.keeps.Store(n > 0)
	l.settle()
}

// HasBacklog reports whether the feed keeps a backlog, as it does for replicas.
func (l *Log) HasBacklog() bool { return l.keeps.Load() }

// Start is the offset of the oldest byte that a new reader can begin with.
func (l *Log) Start() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.start()
}

// start is Start. REQUIRES: l.mu.
func (l *Log) start() uint64 {
	if l.head == nil {
		return l.end.Load()
	}
	return l.head.start
}

// put copies p into the chunks from offset at on, and returns the offset after
// it. REQUIRES: l.mu.
func (l *Log) put(at uint64, p []byte) uint64 {
	for {
		n := copy(l.tail.buf[at-l.tail.start:], p)
		at += uint64(n)
		p = p[n:]
		if len(p) == 0 {
			return at
		}
		l.grow(at)
	}
}

// putShared is put for bytes that need no copy: what the last chunk has no room for becomes a
// chunk itself. REQUIRES: l.mu.
func (l *Log) putShared(at uint64, s *bigbuf.Shared) uint64 {
	p := s.Bytes()
	if n := copy(l.tail.buf[at-l.tail.start:], p); n < len(p) {
		s.Hold()
		l.link(&chunk{buf: p[n:], held: s}, at+uint64(n))
	}
	return at + uint64(len(p))
}

// grow adds an empty chunk that begins at offset start. REQUIRES: l.mu.
func (l *Log) grow(start uint64) {
	var c *chunk
	if n := len(l.spare); n > 0 {
		c, l.spare = l.spare[n-1], l.spare[:n-1]
	} else {
		c = &chunk{buf: make([]byte, chunkSize)}
	}
	l.link(c, start)
}

// link makes c the last chunk, at offset start. REQUIRES: l.mu.
func (l *Log) link(c *chunk, start uint64) {
	c.start, c.next = start, nil
	if l.tail == nil {
		l.head = c
	} else {
		invariant.Assert(l.tail.end() == start, "feed: a gap between two chunks")
		l.tail.next = c
	}
	l.tail = c
}

// settle releases the chunks that are no longer needed, and enables or disables the
// feed. REQUIRES: l.mu.
func (l *Log) settle() {
	on := len(l.readers) > 0 || l.backlog > 0
	switch {
	case !on:
		l.dropAll()
	case l.head == nil:
		l.grow(l.end.Load())
	}
	l.enabled.Store(on)
	for on && l.head != l.tail && !l.needed(l.head) {
		l.dropHead()
	}
}

// dropHead frees the oldest chunk. REQUIRES: l.mu.
func (l *Log) dropHead() {
	c := l.head
	l.head = c.next
	switch {
	case c.held != nil:
		c.held.Release()
	case len(l.spare) < spareChunks:
		poison(c.buf)
		c.next, l.spare = nil, append(l.spare, c)
	}
}

// dropAll frees all chunks. REQUIRES: l.mu.
func (l *Log) dropAll() {
	for l.head != nil {
		l.dropHead()
	}
	l.tail, l.spare, l.db = nil, nil, noDB
}

// needed tells whether a reader is in c or the backlog reaches into it; c is
// the oldest chunk. REQUIRES: l.mu.
func (l *Log) needed(c *chunk) bool {
	if c.end()+l.backlog > l.end.Load() {
		return true
	}
	for r := range l.readers {
		if r.at == c {
			return true
		}
	}
	return false
}

// NewReader returns a reader whose first byte is the one at offset from, which
// must be between Start and End. Called inside a cut of the keyspace with
// End(), it misses nothing and reads nothing twice.
func (l *Log) NewReader(from uint64) (*Reader, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if first, end := l.start(), l.end.Load(); from < first || from > end {
		return nil, fmt.Errorf("feed: offset %d is outside the available range %d to %d", from, first, end)
	}
	return l.open(from), nil
}

// Tail returns a reader that starts at the end of the feed, and that position.
func (l *Log) Tail() (*Reader, Pos) {
	l.mu.Lock()
	defer l.mu.Unlock()
	pos := Pos{Offset: l.end.Load(), DB: l.db}
	return l.open(pos.Offset), pos
}

// open registers a new reader at offset from, which the feed holds. REQUIRES: l.mu.
func (l *Log) open(from uint64) *Reader {
	r := &Reader{log: l, off: from}
	l.readers[r] = struct{}{}
	if l.head == nil {
		l.settle()
	}
	r.at = l.head
	r.walk()
	return r
}
