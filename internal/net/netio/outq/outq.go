// Package outq is the queue of a connection's unsent output: copied bytes, ranges of an arena
// and shared bytes, in order, with the barriers that hold some of them back. It does no I/O.
package outq

import (
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/bigbuf"
)

// chunkSize is the size of an output queue's usual chunk, in bytes. A chunk of gapSize takes the few
// bytes between two held chunks, such as the end of one string and the head of the next.
const (
	chunkSize = 16 << 10
	gapSize   = 32
)

// chunkMax bounds the chunks that hold larger writes. An arena range of adoptMin bytes or more is
// not copied: the queue keeps the arena instead.
const (
	chunkMax = 1 << 20
	adoptMin = 256 << 10
)

var (
	chunkPool = sync.Pool{New: func() any { return new([chunkSize]byte) }}
	queues    = sync.Pool{New: func() any { return new(Queue) }}
)

// Queue is a queue of output bytes. Positions count bytes from the queue's
// creation; [sent, sent+n) is in the queue. Its zero value is empty. It must be emptied
// before it is dropped, since its chunks may lie outside the Go heap.
type Queue struct {
	chunks []chunk // the first unsent byte is chunks[0].b[off]
	off    int
	n      int    // unsent bytes
	own    int    // unsent bytes that are not shared
	sent   uint64 // position of the first unsent byte
	marks  []mark // sorted by pos; an unreleased mark also blocks all later bytes
	needs  uint64 // highest barrier passed to Require since the last TakeRequired
}

// chunk is a piece of a queue: either a buffer that the queue owns, or a reference to external bytes.
type chunk struct {
	b      []byte
	held   *bigbuf.Shared // keeps b alive; nil if b is the queue's buffer
	shared bool           // other queues, or a key, may have the same bytes
	before int            // already sent bytes before b that held also keeps in memory
}

// mark holds back all bytes at and after pos until barrier is released.
type mark struct {
	pos, barrier uint64
	acks         bool       // the bytes acknowledge a write; see netio.Conn.Promise
	deadline     clock.Mono // 0 for none; see Overdue
}

// Passed is how far barriers have been released: for all output, and for output that acknowledges no write.
type Passed struct {
	All, Reads uint64
	NoPromises bool // write acknowledgements wait, regardless of their barrier
	Nothing    bool // no output passes, not even without a barrier
}

// Lets reports whether output behind barrier may be sent. acks means that it acknowledges a write.
func (p Passed) Lets(barrier uint64, acks bool) bool {
	if p.Nothing {
		return false
	}
	if acks {
		return barrier <= p.All && !p.NoPromises
	}
	return barrier <= max(p.All, p.Reads)
}

// New returns an empty queue. Call Free when done with it.
func New() *Queue { return queues.Get().(*Queue) }

// Free drops everything. q must not be used again.
func (q *Queue) Free() {
	q.Reset()
	queues.Put(q)
}

// Len is the number of unsent bytes.
func (q *Queue) Len() int { return q.n }

// End is the position behind the last byte.
func (q *Queue) End() uint64 { return q.sent + uint64(q.n) }

// Append copies b to the end of the queue.
func (q *Queue) Append(b []byte) {
	q.n += len(b)
	q.own += len(b)
	for len(b) > 0 {
		last := len(q.chunks) - 1
		if last < 0 || len(q.chunks[last].b) == cap(q.chunks[last].b) {
			q.chunks = append(q.chunks, chunk{b: q.newChunk(len(b))})
			last++
		}
		tail := q.chunks[last].b
		k := min(cap(tail)-len(tail), len(b))
		q.chunks[last].b = append(tail, b[:k]...)
		b = b[k:]
	}
}

// push appends c to the queue, which takes ownership of its buffer or reference.
func (q *Queue) push(c chunk) {
	if c.held != nil {
		c.b = slices.Clip(c.b) // nothing may be appended
	}
	q.chunks = append(q.chunks, c)
	q.n += len(c.b)
	if !c.shared {
		q.own += len(c.b)
	}
}

// Take puts b, a range of arena a, at the end of the queue. It leaves out the first sent bytes.
func (q *Queue) Take(b []byte, sent int, a *bigbuf.Arena) {
	if len(b)-sent < adoptMin {
		q.Append(b[sent:])
		return
	}
	q.push(chunk{b: b[sent:], held: a.Share(), before: sent})
}

// Share appends s.Bytes()[off:] without copying. The queue takes over the caller's reference to s, and releases it once
// the bytes are sent.
func (q *Queue) Share(s *bigbuf.Shared, off int) {
	q.push(chunk{b: s.Bytes()[off:], held: s, shared: true})
}

// MoveTo moves the first n bytes to the end of another queue. Chunks that reference external bytes are not copied.
func (q *Queue) MoveTo(to *Queue, n int) {
	i := 0
	q.Each(n, func(b []byte) bool {
		if c := q.chunks[i]; c.held == nil {
			to.Append(b)
		} else {
			c.held.Hold()
			to.push(chunk{b: b, held: c.held, shared: c.shared})
		}
		i++
		return true
	})
	q.Consume(n)
}

// newChunk returns an empty buffer for the next n bytes, or for the first of them.
func (q *Queue) newChunk(n int) []byte {
	followsHeld := len(q.chunks) > 0 && q.chunks[len(q.chunks)-1].held != nil
	if followsHeld && n <= gapSize {
		return make([]byte, 0, gapSize)
	}
	want := max(n, q.own/16) // a long queue has big chunks, so that the list of chunks stays short
	if want < bigbuf.Min {
		return chunkPool.Get().(*[chunkSize]byte)[:0]
	}
	return bigbuf.Alloc(min(want, chunkMax))
}

func (c chunk) free() {
	switch {
	case c.held != nil:
		c.held.Release()
	case cap(c.b) == chunkSize:
		chunkPool.Put((*[chunkSize]byte)(c.b[:chunkSize]))
	default:
		bigbuf.Free(c.b)
	}
}

// Hold puts all bytes at and after pos behind barrier. acks means that they include a write acknowledgement.
func (q *Queue) Hold(pos, barrier uint64, acks bool) {
	if k := len(q.marks); k > 0 && q.marks[k-1].barrier >= barrier && (q.marks[k-1].acks || !acks) {
		return // the previous mark is at least as strict
	}
	q.marks = append(q.marks, mark{pos: pos, barrier: barrier, acks: acks})
}

// Require notes a barrier for output that has yet to be held. It holds nothing back by itself.
func (q *Queue) Require(barrier uint64) { q.needs = max(q.needs, barrier) }

// TakeRequired returns the highest barrier that Require has noted since the last call, or 0.
func (q *Queue) TakeRequired() (barrier uint64) {
	barrier, q.needs = q.needs, 0
	return barrier
}

// Held reports whether q has a barrier that Sendable has not yet found released.
func (q *Queue) Held() bool { return len(q.marks) > 0 }

// HoldsPromise reports whether the bytes held behind barriers include a write acknowledgement.
func (q *Queue) HoldsPromise() bool {
	return slices.ContainsFunc(q.marks, func(m mark) bool { return m.acks })
}

// Blocked reports whether q's first barrier is still unreleased according to p.
func (q *Queue) Blocked(p Passed) bool {
	return q.Held() && !p.Lets(q.marks[0].barrier, q.marks[0].acks)
}

// Overdue reports whether q is blocked by a write acknowledgement whose barrier p.Reads has reached, and has been for
// the timeout since a call first saw this.
func (q *Queue) Overdue(p Passed, now clock.Mono, timeout time.Duration) bool {
	if !q.Blocked(p) || q.marks[0].barrier > p.Reads {
		return false
	}
	m := &q.marks[0]
	if m.deadline == 0 {
		m.deadline = now.Add(timeout)
	}
	return now >= m.deadline
}

// Sendable returns how many bytes may leave once barriers are released up to p.
func (q *Queue) Sendable(p Passed) int {
	k := 0
	for k < len(q.marks) && p.Lets(q.marks[k].barrier, q.marks[k].acks) {
		k++
	}
	if k > 0 {
		q.marks = append(q.marks[:0], q.marks[k:]...)
	}
	if len(q.marks) == 0 {
		return q.n
	}
	return int(q.marks[0].pos - q.sent)
}

// Each calls f with views of the first limit bytes until it returns false.
func (q *Queue) Each(limit int, f func(b []byte) bool) {
	off := q.off
	for _, c := range q.chunks {
		b := c.b[off:]
		off = 0
		b = b[:min(len(b), limit)]
		if len(b) == 0 || !f(b) {
			return
		}
		limit -= len(b)
	}
}

// Consume drops the first k bytes.
func (q *Queue) Consume(k int) {
	q.n -= k
	q.sent += uint64(k)
	done := 0
	for done < len(q.chunks) {
		c := q.chunks[done]
		gone := min(k, len(c.b)-q.off)
		if !c.shared {
			q.own -= gone
		}
		k -= gone
		q.off += gone
		if q.off < len(c.b) {
			break
		}
		q.off = 0
		c.free()
		q.chunks[done] = chunk{}
		done++
	}
	if done > 0 {
		left := copy(q.chunks, q.chunks[done:])
		clear(q.chunks[left:])
		q.chunks = q.chunks[:left]
	}
}

// Reset drops everything.
func (q *Queue) Reset() {
	for i, c := range q.chunks {
		c.free()
		q.chunks[i] = chunk{}
	}
	*q = Queue{chunks: q.chunks[:0], marks: q.marks[:0]}
}

// Size returns the bytes of memory that q uses exclusively, and the bytes that it shares.
func (q *Queue) Size() (own, shared int) {
	for _, c := range q.chunks {
		if c.shared {
			shared += cap(c.b)
		} else {
			touched := max(len(c.b), min(cap(c.b), chunkSize)) // don't count the unused part of a large buffer
			own += c.before + touched
		}
	}
	return own, shared
}
