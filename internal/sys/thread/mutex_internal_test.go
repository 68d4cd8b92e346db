package thread

import (
	"runtime"
	"testing"
)

// A waiter that has lost the lock once after waking gets it next, however quick the others are.
func TestMutexIsGranted(t *testing.T) {
	var m Mutex
	m.Lock()
	if m.Wanted() || m.TryLock() {
		t.Fatal("a lock that nobody else knows is wanted, or free")
	}
	got := make(chan struct{})
	go func() {
		m.Lock()
		close(got)
	}()
	for !m.Wanted() {
		runtime.Gosched()
	}
	m.state.Store(held)                       // as if a newcomer took the lock right after an Unlock
	for m.passed.Load() == 0 || !m.Wanted() { // the waiter may have slept before the lock was marked as only held
		m.state.wakeOne()
		runtime.Gosched()
	}
	m.Unlock()
	<-got
	if m.passed.Load() != 0 || m.TryLock() {
		t.Error("the holder still counts as a waiter, or TryLock took a held mutex")
	}

	m.passed.Store(1) // as if the waiter were about to sleep again
	m.Unlock()
	if m.TryLock() {
		t.Error("somebody who has not waited took a lock that was granted")
	}
}

// Nobody would wake a newcomer that sleeps on a grant whose waiter has left.
func TestGrantWithoutAWaiterFreesTheMutex(t *testing.T) {
	var m Mutex
	m.Lock()
	m.MarkStalled()
	m.release(granted) // Unlock saw a waiter, which gave up right afterwards
	if state := m.state.Load(); state != free {
		t.Errorf("state = %d, want free", state)
	}
}
