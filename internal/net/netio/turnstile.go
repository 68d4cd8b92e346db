package netio

import (
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// lateTurn is how long who came first may have waited for a turn until those who
// came last go first.
const lateTurn = time.Second

// turnstile lets few compute at the same time. Turns go to who came first, as long
// as that is soon enough. When there are more than can be served all would wait
// longer and longer, and be served when they have given up; then turns go to who
// came last, so that as many as possible are served in time.
type turnstile struct {
	clk clock.Clock

	mu    sync.Mutex
	free  int
	queue []ticket // who came first in front
}

// ticket is the place of one who waits.
type ticket struct {
	turn  chan struct{} // closed when it is its turn
	since int64         // by the clock's Mono
}

// enter waits for a turn, or until quit is closed, and reports whether it has got one.
func (t *turnstile) enter(quit <-chan struct{}) bool {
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
	if i < 0 { // both at once
		t.leave()
	}
	return false
}

// leave ends a turn.
func (t *turnstile) leave() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 {
		t.free++
		return
	}
	next, last := t.queue[0], len(t.queue)-1
	if t.clk.Mono()-next.since > int64(lateTurn) {
		next, t.queue = t.queue[last], t.queue[:last]
	} else {
		t.queue = t.queue[1:]
	}
	close(next.turn)
}
