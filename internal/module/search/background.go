package search

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// janitor is the goroutine for background work. It starts with the first index.
type janitor struct {
	*Service
	started atomic.Bool
	running sync.WaitGroup
	wakeups chan struct{}
	closed  atomic.Bool
	freeing []*Index // taken from trash

	mu    sync.Mutex
	trash []*Index
}

// sliceNanos is how long a scan keeps the gate.
const sliceNanos = 200_000

func (j *janitor) wake() {
	if !j.started.Swap(true) {
		j.running.Go(j.run)
	}
	select {
	case j.wakeups <- struct{}{}:
	default:
	}
}

func (j *janitor) discard(ix *Index) {
	ix.dropped.Store(true)
	j.Account(-DefinitionBytes(ix.Schema()))
	if ix.scan.Swap(nil) != nil {
		j.Scanned()
	}
	j.mu.Lock()
	j.trash = append(j.trash, ix)
	j.mu.Unlock()
	j.wake()
}

func (j *janitor) run() {
	gate := j.Keyspace.NewGate()
	defer j.Keyspace.DropGate(gate)
	t := j.Keyspace.NewTxn(gate, nil)
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()
	var pacer thread.Pacer
	for !j.closed.Load() {
		busy := j.free()
		for i, more := 0, true; more; i++ {
			gate.Lock()
			more = i < len(j.indexes) && !j.suspended
			if more {
				busy = j.tend(t, j.indexes[i]) || busy
			}
			gate.Unlock()
		}
		if busy {
			pacer.Yield()
			continue
		}
		select {
		case <-j.wakeups:
		case <-ticker.C:
			j.Cursors.Expire(clock.Millis(j.Clock))
		}
	}
}

// free frees a slice of a dropped index and reports whether more is left.
func (j *janitor) free() bool {
	j.mu.Lock()
	j.freeing, j.trash = append(j.freeing, j.trash...), nil
	j.mu.Unlock()
	if len(j.freeing) > 0 && freeSome(j.Service, j.freeing[0]) {
		j.freeing[0], j.freeing = nil, j.freeing[1:]
	}
	return len(j.freeing) > 0
}

func freeSome(s *Service, ix *Index) (done bool) {
	ix.Lock()
	defer ix.Unlock()
	ix.deferred.clear(s)
	return ix.Free()
}

// tend does a slice of work on ix and reports whether more is waiting.
func (j *janitor) tend(t *keyspace.Txn, ix *Index) (more bool) {
	t.SetNow(clock.Millis(j.Clock))
	t.Select(ix.db)
	for until := clock.Real.Mono() + sliceNanos; indexDeferred(j.Service, t, ix) || j.advance(t, ix); {
		if clock.Real.Mono() > until {
			return true
		}
	}
	ix.log.noteScan(j.Service, ix, t.Now())
	if !ix.TryLock() { // waiting for one long query would hold up all further ones
		return false
	}
	more, failures := ix.Sweep(j.Memory().tight()), ix.Stats.Failures
	ix.Unlock()
	ix.log.noteFailures(j.Service, ix, failures, t.Now())
	return more
}

// Close stops all goroutines. Nobody uses the service any more, and the keyspace is still open.
func (s *Service) Close() {
	j := &s.janitor
	j.closed.Store(true)
	j.started.Store(true)
	j.wake()
	j.running.Wait()
	for _, ix := range slices.Concat(j.freeing, j.trash, s.indexes) {
		freeSome(s, ix) // this stops the builders of graphs; the memory goes with the keyspace
	}
}
