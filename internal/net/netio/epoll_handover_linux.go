//go:build linux && !portable

package netio

import (
	"runtime"

	"sigrun/internal/sys/thread"
)

// relay decides which goroutine runs an epoll loop when slow Ticks detach and rejoin. The loop's original goroutine
// stays locked to its thread, so that the thread's statistics keep describing the loop. A substitute goroutine exits as
// soon as another one wants the loop.
type relay struct {
	// waiting has a channel for each goroutine that wants the loop, oldest first. Closing one passes the loop on. Like
	// the rest of the loop, the list belongs to the goroutine that runs it.
	waiting []chan struct{}
	spareIn []byte // an input arena for the next substitute; may be nil
}

// pass is called between turns, and gives the loop to each goroutine that waits for it. It reports whether the caller
// still runs the loop. The original waits to get the loop back, and a substitute ends.
func (r *relay) pass(original bool) (kept bool) {
	for len(r.waiting) > 0 {
		next := r.waiting[0]
		r.waiting = r.waiting[1:]
		if !original {
			close(next)
			return false
		}
		back := make(chan struct{})
		r.waiting = append(r.waiting, back)
		close(next)
		<-back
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
		thread.UseShortTimeSlices()
		if e.in == nil {
			e.in = make([]byte, arenaSize)
		}
		e.l.turn() // send the output that the detached Tick has produced so far
		e.drive(false)
	})
}

// rejoin implements driver.
func (e *epollLoop) rejoin(d *Detached) {
	// Asking through the inbox wakes the loop. It also lets the connections that this Tick has just woken go first.
	granted := make(chan struct{})
	e.l.postCall(func(*Loop) { e.relay.waiting = append(e.relay.waiting, granted) })
	<-granted
	e.relay.spareIn, e.in = e.in, d.in
	e.inAt = arenaSize // mark the arena full: the Tick may still reference any part of it
}
