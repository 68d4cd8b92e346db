package exec

import (
	"runtime"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/sys/thread"
)

// This file schedules long reads, such as searches, which split their work into slices by calling command.Ctx.EndSlice.
//
// A read that has run for longReadAfter detaches from its loop. It then needs a permit from the semaphore
// Slow.longReads, so that the loops keep their CPUs however many long reads there are. The reads take turns holding the
// permits.

const (
	// longReadAfter is how long a read runs on its loop before it detaches.
	longReadAfter = time.Millisecond
	// longReadSlice is how long a long read keeps its semaphore permit before it lets a waiting read have it.
	longReadSlice = 2 * time.Millisecond
	// stopTheWorldPause is how long a long read sleeps when another worker is waiting to lock all partitions. Such
	// requests tend to come in bursts, and each would otherwise wait for a whole slice of the read.
	stopTheWorldPause = 100 * time.Microsecond
)

// longRead runs the long reads of one worker.
type longRead struct {
	w *worker

	acquired bool
	since    clock.Mono // when the permit from Slow.longReads was acquired
}

// endSlice implements command.Ctx.EndSlice for the running request. It detaches a read that has become long, and
// lets other commands run. It returns command.ErrAbandoned if the client is gone.
func (r *longRead) endSlice(c *command.Ctx) error {
	if c != &r.w.frame.ctx {
		return nil // only a top-level request can detach, not a resumed blocked command
	}
	locks := &r.w.tx.Locks
	if locks.Held() || !locks.InSlices() && !r.leaveLoop() {
		return nil
	}
	locks.BetweenSlices(r.pause)
	if s := r.w.frame.session; s.Is(session.Closing) || s.Conn.Gone() {
		return command.ErrAbandoned
	}
	return nil
}

// leaveLoop detaches unless the read is still short, and reports whether it did.
func (r *longRead) leaveLoop() bool {
	t := &r.w.turn
	t.endSection()
	isLong := t.mayPreempt() && t.clock.Mono().Sub(t.since) >= longReadAfter
	if t.handedOver || isLong && r.w.mayHandOver(false) {
		t.detach(locking.InSlices)
		return true
	}
	t.beginSection()
	return false
}

// pause runs between two slices of a long read, with no lock held. It yields to other work if that is due, and returns
// with a permit from Slow.longReads.
func (r *longRead) pause(globalWaits bool) {
	if globalWaits {
		thread.ShortSleep(stopTheWorldPause)
	}
	clock := r.w.turn.clock
	if r.acquired && clock.Mono().Sub(r.since) < longReadSlice {
		return
	}
	r.end()
	runtime.Gosched() // a loop may be waiting for a processor
	r.w.engine.Slow.longReads <- struct{}{}
	r.acquired, r.since = true, clock.Mono()
}

// end releases the worker's permit from Slow.longReads, if it has one. It is called after each detached command, and
// before a long wait.
func (r *longRead) end() {
	if r.acquired {
		r.acquired = false
		<-r.w.engine.Slow.longReads
	}
}
