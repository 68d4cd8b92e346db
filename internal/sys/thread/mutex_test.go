package thread_test

import (
	"runtime"
	"sync"
	"testing"

	"sigrun/internal/sys/thread"
)

// Goroutines that keep their threads, as event loops do, count without atomics.
func TestMutexExcludes(t *testing.T) {
	const goroutines, rounds = 8, 20_000
	var m thread.Mutex
	var inside, count int
	var all sync.WaitGroup
	for i := range goroutines {
		all.Go(func() {
			if i%2 == 0 {
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
			}
			for n := range rounds {
				if n%16 != 0 || !m.TryLock() {
					m.Lock()
				}
				inside++
				if inside != 1 {
					t.Error("two hold the lock")
				}
				if n%64 == 0 {
					thread.Yield() // so that the other goroutines go to sleep on the lock
				}
				count++
				inside--
				m.Unlock()
			}
		})
	}
	all.Wait()
	if count != goroutines*rounds {
		t.Errorf("counted to %d instead of %d", count, goroutines*rounds)
	}
}
