package thread_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/sys/thread"
)

func TestWaiterMarksAStallAtTheThreshold(t *testing.T) {
	var m thread.Mutex
	m.MarkStalled()
	if m.LockUnlessStalled().Exists() || m.Stall().Exists() {
		t.Fatal("a free mutex is stalled")
	}
	stall := m.LockUnlessStalled()
	if !stall.Exists() || stall != m.Stall() || stall.Fired() {
		t.Fatalf("LockUnlessStalled of a held mutex = %v, want its unfired stall event", stall)
	}
	m.Unlock()
	if !stall.Fired() {
		t.Errorf("the stall event %v has not fired after Unlock", stall)
	}
}

// Waiters that give up must not take a wake-up or a grant with them, or the callers of Lock would hang.
func TestWaitersGiveUpWithoutHarm(t *testing.T) {
	const goroutines, rounds = 8, 2000
	var m thread.Mutex
	var count int
	var entered atomic.Int64
	var all sync.WaitGroup
	for i := range goroutines {
		all.Go(func() {
			for n := range rounds {
				if i%2 == 0 {
					m.Lock()
				} else if m.LockUnlessStalled().Exists() {
					continue
				}
				count++
				entered.Add(1)
				if n%8 == 0 {
					thread.Yield()
					m.MarkStalled()
				}
				m.Unlock()
			}
		})
	}
	all.Wait()
	m.Lock()
	if int64(count) != entered.Load() {
		t.Errorf("counted to %d instead of %d", count, entered.Load())
	}
}
