package search

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// background is the goroutine that advances backfills, indexes deferred keys, sweeps posting lists, frees dropped
// indexes and closes idle cursors. It starts with the first index.
type background struct {
	service *Service
	started atomic.Bool
	running sync.WaitGroup
	wakeups event.Wakeup
	closed  atomic.Bool
	freeing []*Index // indexes taken from dropped, now being freed

	mu      sync.Mutex
	dropped []*Index
}

// maxWorkerLockTime is how long the work on one index keeps the worker lock.
const maxWorkerLockTime = 200 * time.Microsecond

func (b *background) wake() {
	if !b.started.Swap(true) {
		b.running.Go(b.run)
	}
	b.wakeups.Raise()
}

// stop ends the goroutine for good, and returns the dropped indexes that it has not freed.
func (b *background) stop() []*Index {
	b.closed.Store(true)
	b.started.Store(true)
	b.wake()
	b.running.Wait()
	return slices.Concat(b.freeing, b.dropped)
}

// discard marks ix as dropped, and has it freed.
func (b *background) discard(ix *Index) {
	ix.dropped.Store(true)
	b.service.Account(-DefinitionBytes(ix.Schema()))
	if ix.backfill.scan.Swap(nil) != nil {
		b.service.backfillStopped.Fire()
	}
	b.mu.Lock()
	b.dropped = append(b.dropped, ix)
	b.mu.Unlock()
	b.wake()
}

func (b *background) run() {
	s := b.service
	workerLock := s.Keyspace.NewWorkerLock()
	defer s.Keyspace.DropWorkerLock(workerLock)
	t := s.Keyspace.NewTxn(workerLock, nil)
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()

	var pacer thread.Pacer
	for !b.closed.Load() {
		busy := b.freeSlice()
		for i, exists := 0, true; exists; i++ {
			workerLock.Lock() // the catalog may change between two indexes
			exists = i < len(s.Catalog.indexes) && !s.loading
			if exists && b.maintain(t, s.Catalog.indexes[i]) {
				busy = true
			}
			workerLock.Unlock()
		}
		if busy {
			pacer.Yield()
			continue
		}

		select {
		case <-b.wakeups:
		case <-ticker.C:
			s.Cursors.Expire(clock.Millis(s.Clock))
		}
	}
}

// freeSlice frees a bounded part of a dropped index and reports whether more is left.
func (b *background) freeSlice() (more bool) {
	b.mu.Lock()
	b.freeing = append(b.freeing, b.dropped...)
	b.dropped = nil
	b.mu.Unlock()

	if len(b.freeing) > 0 && b.freeing[0].freeSlice() {
		b.freeing[0] = nil
		b.freeing = b.freeing[1:]
	}
	return len(b.freeing) > 0
}

// maintain does a slice of work on ix and reports whether more is waiting.
func (b *background) maintain(t *keyspace.Txn, ix *Index) (more bool) {
	t.SetNow(t.Keyspace().Time.Read().Milli())
	t.Select(ix.db)
	deadline := clock.Real.Mono().Add(maxWorkerLockTime)
	for ix.catchUp(t) {
		if clock.Real.Mono() > deadline {
			return true
		}
	}
	ix.log.noteBackfill(t.Now())

	ix.Lock()
	more = ix.Sweep(b.service.Memory().tight())
	failures := ix.Stats.Failures
	ix.Unlock()
	ix.log.noteFailures(failures, t.Now())
	return more
}
