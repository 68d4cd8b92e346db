package handshake

import (
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// lateTurn is how long the oldest waiter may wait before the turnstile switches to newest first.
const lateTurn = time.Second

// lifoSemaphore is a semaphore with an adaptive LIFO queue. Normally the oldest waiter goes first.
// Under overload that would serve every waiter only after its client has given up. So the newest
// then goes first, and as many as possible are served in time.
type lifoSemaphore struct {
	clk clock.Clock

	mu    sync.Mutex
	free  int
	queue []ticket // oldest first
}

// ticket is a waiter's place in the queue.
type ticket struct {
	turn  chan struct{} // closed when the waiter acquires the semaphore
	since clock.Mono    // start of the wait
}

// enter waits to acquire the semaphore, or until quit is closed. It reports whether it acquired it.
func (t *lifoSemaphore) enter(quit <-chan struct{}) bool {
	t.mu.Lock()
	if t.free > 0 {
		t.free--
		t.mu.Unlock()
		return true
	}
	k := ticket{make(chan struct{}), t.clk.Mono()}
	t.queue = append(t.queue, k)
	t.mu.Unlock()
	select {
	case <-k.turn:
		return true
	case <-quit:
	}
	t.mu.Lock()
	i := slices.Index(t.queue, k)
	if i >= 0 {
		t.queue = slices.Delete(t.queue, i, i+1)
	}
	t.mu.Unlock()
	if i < 0 { // we acquired the semaphore just as quit was closed
		t.leave()
	}
	return false
}

// leave releases the semaphore, passing it to a waiter if there is one.
func (t *lifoSemaphore) leave() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 {
		t.free++
		return
	}
	next, last := t.queue[0], len(t.queue)-1
	if t.clk.Mono().Sub(next.since) > lateTurn {
		next, t.queue = t.queue[last], t.queue[:last]
	} else {
		t.queue = t.queue[1:]
	}
	close(next.turn)
}
