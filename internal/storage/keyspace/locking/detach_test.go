package locking

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/testkit"
)

// oneLoop is a loop with two workers: slow detaches, and quick goes on in its place. Both run on
// the test's goroutine, so a wait that should not happen is a deadlock.
type oneLoop struct {
	manager     Manager
	slow, quick Locks
	busy, free  []Key // a key each, in different partitions
}

// newOneLoop returns a loop whose slow worker has the worker lock.
func newOneLoop() *oneLoop {
	l := &oneLoop{busy: []Key{{Hash: 5}}, free: []Key{{Hash: 2}}}
	l.manager.Init(8, 0)
	workerLock := l.manager.NewLoopLock()
	l.slow, l.quick = workerLock.NewLocks(), workerLock.Sibling().NewLocks()
	workerLock.Lock()
	return l
}

// preempt makes the slow worker detach, and gives the worker lock to the quick one.
func (l *oneLoop) preempt() {
	l.slow.AllowPreemption(1)
	l.slow.workerLock.Preempt(1)
	l.quick.workerLock.Lock()
}

// finish ends the slow worker's transaction. The quick one has the worker lock before and after.
func (l *oneLoop) finish() {
	l.quick.workerLock.Unlock()
	l.slow.Reattach()
	l.slow.Release()
	l.slow.workerLock.Unlock()
	l.quick.workerLock.Lock()
}

// canLock reports whether the quick worker gets the partitions of keys, or all partitions if there are no keys.
func (l *oneLoop) canLock(keys ...Key) bool {
	locks := &l.quick
	if len(keys) == 0 {
		locks.LockAllUnlessStalled()
	} else {
		locks.LockUnlessStalled(keys)
	}
	held := locks.Held()
	if held {
		l.quick.Release()
	}
	return held
}

func (l *oneLoop) expectLocks(t *testing.T, free, busy, all bool) {
	t.Helper()
	got := []bool{l.canLock(l.free...), l.canLock(l.busy...), l.canLock(l.free[0], l.busy[0]), l.canLock()}
	if want := []bool{free, busy, free && busy, all}; !slices.Equal(got, want) {
		t.Fatalf("can lock the free key, the busy one, both, and all: %v, want %v", got, want)
	}
}

func TestPreemptedOwnerKeepsItsPartitions(t *testing.T) {
	l := newOneLoop()
	l.slow.Lock(l.busy)
	l.preempt()
	if !l.manager.partitions[l.busy[0].Hash].Stall().Exists() {
		t.Fatal("the partition is not marked as stalled, so the first to want it would wait")
	}
	l.expectLocks(t, true, false, false)

	stall := l.quick.LockUnlessStalled(l.busy)
	if stall.Fired() {
		t.Fatal("the stall has ended before the transaction")
	}
	l.finish()
	if !stall.Fired() {
		t.Fatal("the stall has not ended with the transaction")
	}
	l.expectLocks(t, true, true, true)
}

func TestDetachedGlobalTxnKeepsItsPartitions(t *testing.T) {
	l := newOneLoop()
	var loopsResumed []bool
	l.manager.LoopsResumed = func(on bool) { loopsResumed = append(loopsResumed, on) }
	l.slow.LockAll()
	l.preempt()
	l.expectLocks(t, false, false, false)

	l.quick.Observe()
	if l.quick.All() {
		t.Fatal("an observer has the partitions of an unfinished transaction")
	}
	l.quick.Release()

	l.finish()
	l.expectLocks(t, true, true, true)
	if !slices.Equal(loopsResumed, []bool{true, false}) {
		t.Fatalf("LoopsResumed was called with %v, want [true false]", loopsResumed)
	}
}

// The monitor may have seen the start of a command that has ended since.
func TestLatePreemptionDoesNothing(t *testing.T) {
	locks := &newOneLoop().slow
	locks.AllowPreemption(1)
	locks.EndPreemption()
	locks.workerLock.Preempt(1)
	locks.AllowPreemption(2)
	locks.workerLock.Preempt(1)
	if since, isAttached := locks.EndPreemption(); since != 2 || !isAttached {
		t.Fatalf("EndPreemption = %d, %t; want 2, true", since, isAttached)
	}
}

func TestGlobalTxnRunsBetweenSlices(t *testing.T) {
	l := newOneLoop()
	l.slow.Detach(InSlices)
	ran := make(chan struct{})
	go func() {
		l.quick.workerLock.Lock()
		l.quick.LockAll()
		close(ran)
		l.quick.Release()
		l.quick.workerLock.Unlock()
	}()
	testkit.Eventually(t, "the global transaction waits", l.slow.workerLock.detachedLock.Wanted)
	select {
	case <-ran:
		t.Fatal("the global transaction ran during a slice")
	default:
	}
	l.slow.BetweenSlices(func(bool) { <-ran })
	l.slow.Reattach()
}

// A long read that waits for a slow command must not make others wait as well.
func TestLongReadIsStalledWhileItWaitsForAPartition(t *testing.T) {
	l := newOneLoop()
	workerLock := l.slow.workerLock
	reader := workerLock.Sibling().NewLocks()
	var waits atomic.Bool
	reader.workerLock.Waiting = func() { waits.Store(true) }

	workerLock.Unlock()
	reader.workerLock.Lock()
	reader.Detach(InSlices) // a global transaction tries the reader's detached lock first
	detachedLock := reader.workerLock.detachedLock
	workerLock.Lock()
	l.slow.Lock(l.busy)
	l.preempt()

	var reading sync.WaitGroup
	reading.Go(func() {
		reader.Lock(l.busy)
		reader.Release()
		reader.BetweenSlices(func(bool) {})
	})
	testkit.Eventually(t, "the read says that it waits", waits.Load)
	l.expectLocks(t, true, false, false)
	l.finish()
	reading.Wait()
	if detachedLock.Stall().Exists() {
		t.Fatal("the detached lock is still stalled after the slice")
	}
}
