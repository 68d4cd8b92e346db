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
//
// It visits the indexes that have been changed or are incomplete. An idle index can have work too: its last query has
// left garbage behind, or memory has become short. So each second it also visits some of all indexes, in turn.
type background struct {
	service   *Service
	started   atomic.Bool
	running   sync.WaitGroup
	wakeups   event.Wakeup
	closed    atomic.Bool
	freeing   []*Index // indexes taken from dropped, now being freed
	patrolled int      // the position in Catalog.indexes of the last index that has had its turn

	mu      sync.Mutex
	dropped []*Index
	noted   []*Index // the indexes to visit next
}

// maxWorkerLockTime is how long the work on one index keeps the worker lock.
const maxWorkerLockTime = 200 * time.Microsecond

// patrolSize is how many indexes have their turn in a second.
const patrolSize = 128

// note asks for a visit to ix within a second, or after the next call of wake.
func (b *background) note(ix *Index) {
	if ix.noted.Load() || ix.noted.Swap(true) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.noted = append(b.noted, ix)
}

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
	if ix.account != nil {
		ix.Charge(-DefinitionBytes(ix.Schema()))
		ix.account.Close()
	}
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
		workerLock.Lock()
		noted := b.takeNoted()
		workerLock.Unlock()
		for _, ix := range noted {
			workerLock.Lock() // the catalog may change between two indexes
			busy = b.visit(t, ix) || busy
			workerLock.Unlock()
		}
		if busy {
			pacer.Yield()
			b.wakeups.Raise()
		}

		select {
		case <-b.wakeups:
		case <-ticker.C:
			s.Cursors.Expire(clock.Millis(s.Clock))
			workerLock.Lock()
			b.patrol()
			workerLock.Unlock()
		}
	}
}

// patrol notes the indexes whose turn it is. The caller holds a worker lock.
func (b *background) patrol() {
	all := b.service.Catalog.indexes
	for range min(len(all), patrolSize) {
		b.patrolled = (b.patrolled + 1) % len(all)
		b.note(all[b.patrolled])
	}
}

// takeNoted returns the indexes to visit now. The caller holds a worker lock.
func (b *background) takeNoted() (noted []*Index) {
	if b.service.loading {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	noted, b.noted = b.noted, nil
	return noted
}

// visit does a slice of work on a noted index if it can, and reports whether it could go on at once. It notes the index
// again unless that is done. The caller holds a worker lock.
func (b *background) visit(t *keyspace.Txn, ix *Index) (more bool) {
	ix.noted.Store(false)
	if ix.Dropped() {
		return false
	}
	more = !b.service.loading && b.maintain(t, ix)
	if more || b.service.loading || ix.backfill.running() || ix.deferred.any() {
		b.note(ix)
	}
	return more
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
	more = ix.Sweep(ix.memory().tight())
	failures := ix.Stats.Failures
	ix.Unlock()
	ix.log.noteFailures(failures, t.Now())
	return more
}
