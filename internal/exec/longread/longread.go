// Package longread runs the reads that mark the ends of their slices (command.Ctx.EndSlice).
//
// Once such a read is not short, it leaves its loop. It then needs one of a few places to run, so that the
// loops keep their processors however many long reads there are. The reads take turns.
package longread

import (
	"runtime"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/sys/thread"
)

const (
	// short is how long a read stays on its loop.
	short = time.Millisecond
	// timeSlice is how long a long read keeps its place while others wait for one.
	timeSlice = 2 * time.Millisecond
	// globalShare is how long a long read pauses for global transactions, if one waits. More of them
	// tend to follow, and each would have to wait for a slice otherwise.
	globalShare = 100 * time.Microsecond
)

// Semaphore is a semaphore: it has an element for each long read that is running.
type Semaphore chan struct{}

// Reader runs the long reads of one worker.
type Reader struct {
	Turn      *turn.Turn
	Semaphore Semaphore
	// MayHandOver reports whether the worker can leave its loop now.
	MayHandOver func() bool

	acquired bool
	since    int64 // when it got the place, in monotonic nanoseconds
}

// EndSlice does the work of command.Ctx.EndSlice for the running request, which is one of s.
func (r *Reader) EndSlice(s *session.Session) error {
	locks := &r.Turn.Tx.Locks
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
func (r *Reader) leaveLoop() bool {
	t := r.Turn
	t.EndSection()
	isLong := t.MayPreempt() && t.Clock.Mono()-t.Since >= int64(short)
	if t.HandedOver || isLong && r.MayHandOver() {
		t.Detach(locking.InSlices)
		return true
	}
	t.BeginSection()
	return false
}

// pause runs between two slices, with no lock held.
func (r *Reader) pause(globalWaits bool) {
	if globalWaits {
		thread.ShortSleep(globalShare)
	}
	clock := r.Turn.Clock
	if r.acquired && clock.Mono()-r.since < int64(timeSlice) {
		return
	}
	r.End()
	runtime.Gosched() // a loop may be waiting for a processor
	r.Semaphore <- struct{}{}
	r.acquired, r.since = true, clock.Mono()
}

// End gives up the worker's place, if it has one. It follows each command that has left its loop, and
// precedes a long wait.
func (r *Reader) End() {
	if r.acquired {
		r.acquired = false
		<-r.Semaphore
	}
}
