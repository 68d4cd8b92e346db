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

// This file runs the reads that mark the ends of their slices (command.Ctx.endSlice).
//
// Once such a read is not short, it leaves its loop. It then needs one of a few places to run, so that the
// loops keep their processors however many long reads there are. The reads take turns.

const (
	// longReadAfter is how long a read stays on its loop.
	longReadAfter = time.Millisecond
	// longReadSlice is how long a long read keeps its place while others wait for one.
	longReadSlice = 2 * time.Millisecond
	// stopTheWorldPause is how long a long read pauses for global transactions, if one waits. More of them
	// tend to follow, and each would have to wait for a slice otherwise.
	stopTheWorldPause = 100 * time.Microsecond
)

// longRead runs the long reads of one worker.
type longRead struct {
	w *worker

	acquired bool
	since    clock.Mono // when it got the place
}

// endSlice does the work of command.Ctx.endSlice for the running request, which is one of s.
func (r *longRead) endSlice(s *session.Session) error {
	locks := &r.w.tx.Locks
	if locks.Held() || !locks.InSlices() && !r.leaveLoop() {
		return nil
	}
	locks.BetweenSlices(r.pause)
	if s.Is(session.Closing) || s.Conn.Gone() {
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

// pause runs between two slices, with no lock held.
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

// end gives up the worker's place, if it has one. It follows each command that has left its loop, and
// precedes a long wait.
func (r *longRead) end() {
	if r.acquired {
		r.acquired = false
		<-r.w.engine.Slow.longReads
	}
}
