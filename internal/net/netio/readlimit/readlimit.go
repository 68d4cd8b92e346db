// Package readlimit limits how many large requests an event loop receives at the same time.
//
// A request takes memory from its first byte until it has run. A loop that reads a little from every ready socket in
// turn holds all large requests half finished: a hundred clients that each send 10 MB need a gigabyte. Finishing a few
// at a time takes no longer in all, and needs only their buffers.
//
// So a large request needs a permit, and permits are granted in order of arrival while their sizes fit a limit. The
// loop does not read a request that waits, and TCP holds its sender back.
//
// The limit is soft, because it must never cause an outage. Two requests are always admitted, whatever their size. A
// permit stops counting after a while, so that a slow sender cannot block the others. And a request that has waited
// too long is admitted anyway.
package readlimit

import (
	"slices"
	"time"

	"sigrun/internal/base/clock"
)

const (
	// Threshold is the size in bytes from which a request needs a permit.
	Threshold = 128 << 10
	// minBytes is the least that a permit counts for, because more arguments may follow the announced ones.
	minBytes = 512 << 10

	minPermits = 2                      // this many permits are granted regardless of size
	permitTime = 200 * time.Millisecond // how long a permit can keep others waiting
	maxWait    = 2 * time.Second
)

// Queue holds the permits of one loop, whose connections have type C. The zero value is empty. It is not safe for
// concurrent use. Limits are in bytes, with 0 for none.
type Queue[C comparable] struct {
	granted []permit[C] // oldest first
	waiting []permit[C] // oldest first
	bytes   int         // total size of the granted permits
}

type permit[C comparable] struct {
	conn  C
	bytes int
	since clock.Mono // when the permit was granted, or began to wait
}

// Enter asks for a permit for a request of that many bytes, and reports whether c has got it. Otherwise c waits until
// Next returns it. In both cases c must Leave before it enters again.
func (q *Queue[C]) Enter(c C, bytes, limit int, now clock.Mono) bool {
	p := permit[C]{c, max(bytes, minBytes), now}
	if q.HasWaiters() || !q.fits(p, limit) {
		q.waiting = append(q.waiting, p)
		return false
	}
	q.grant(p)
	return true
}

// Leave gives up c's permit or its place in the queue, and reports whether c was still waiting.
func (q *Queue[C]) Leave(c C) (waited bool) {
	isOwn := func(p permit[C]) bool { return p.conn == c }
	if i := slices.IndexFunc(q.granted, isOwn); i >= 0 {
		q.drop(i)
		return false
	}
	before := len(q.waiting)
	q.waiting = slices.DeleteFunc(q.waiting, isOwn)
	return len(q.waiting) < before
}

// HasWaiters reports whether any request waits. While one does, call Next periodically and after each Leave.
func (q *Queue[C]) HasWaiters() bool { return len(q.waiting) > 0 }

// Next grants a permit to the oldest waiter and returns its connection. ok is false if there is no waiter, or if it
// must keep waiting.
func (q *Queue[C]) Next(limit int, now clock.Mono) (c C, ok bool) {
	if !q.HasWaiters() {
		return c, false
	}
	for len(q.granted) > 0 && now.Sub(q.granted[0].since) >= permitTime {
		q.drop(0)
	}
	p := q.waiting[0]
	if !q.fits(p, limit) && now.Sub(p.since) < maxWait {
		return c, false
	}
	q.waiting = slices.Delete(q.waiting, 0, 1)
	p.since = now
	q.grant(p)
	return p.conn, true
}

func (q *Queue[C]) fits(p permit[C], limit int) bool {
	return limit == 0 || len(q.granted) < minPermits || q.bytes+p.bytes <= limit
}

func (q *Queue[C]) grant(p permit[C]) {
	q.granted = append(q.granted, p)
	q.bytes += p.bytes
}

func (q *Queue[C]) drop(i int) {
	q.bytes -= q.granted[i].bytes
	q.granted = slices.Delete(q.granted, i, i+1)
}
