//go:build linux && !portable

package netio

import (
	"runtime"
	"sync/atomic"

	"sigrun/internal/sys/thread"
)

// relay decides which goroutine runs an epoll loop. The original one keeps its thread for good, so
// that the thread's statistics stay the loop's. A substitute ends as soon as another goroutine wants
// the loop.
type relay struct {
	waiting atomic.Int32  // goroutines that receive from baton, or are about to
	baton   chan struct{} // unbuffered; the loop belongs to whoever has received last
	spareIn []byte        // an input arena for the next substitute; may be nil
}

// pass is called between turns, and gives the loop to each goroutine that waits for it. It reports whether the caller
// still runs the loop. The original waits to get the loop back, and a substitute ends.
func (r *relay) pass(original bool) (kept bool) {
	for r.waiting.Load() > 0 {
		if !original {
			r.waiting.Add(-1)
			r.baton <- struct{}{}
			return false
		}
		r.baton <- struct{}{} // the original takes the receiver's place among those who wait
		<-r.baton
	}
	return true
}

// handOver implements driver.
func (e *epollLoop) handOver(d *Detached) {
	d.in, e.in, e.inAt = e.in, e.relay.spareIn, 0
	e.relay.spareIn = nil
	e.l.srv.wg.Go(func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		thread.Hurry()
		if e.in == nil {
			e.in = make([]byte, arenaSize)
		}
		e.l.turn() // for the output of the Tick so far
		e.drive(false)
	})
}

// rejoin implements driver.
func (e *epollLoop) rejoin(d *Detached) {
	// Asking through the inbox wakes the loop. It also lets the connections that this Tick has just woken go first.
	e.l.postCall(func(*Loop) { e.relay.waiting.Add(1) })
	<-e.relay.baton
	e.relay.spareIn, e.in = e.in, d.in
	e.inAt = arenaSize // the Tick's views may be anywhere in it
}
