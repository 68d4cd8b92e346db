package slots

import (
	"sync/atomic"

	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// Sweeper deletes the keys of slots that a server has lost, a batch at a time. It may be used by one background
// goroutine, and by any goroutine that has stopped the world.
type Sweeper struct {
	Background *exec.Background
	State      *state.State
	Feed       *feed.Feed
	Durability *exec.Durability
	Dirty      *atomic.Int64 // the server's changes since the last save
	// Next returns the first slot at or after from whose keys are to be deleted. Its caller holds a worker lock.
	Next func(from int) (slot int, ok bool)

	next   int // the slot at which sweeping resumes; lower slots are done
	eraser keyspace.Eraser
	buf    []byte
	pacer  thread.Pacer
}

// Rewind restarts the sweep at slot 0. Call it, with the world stopped, when the slots that Next returns have changed.
func (s *Sweeper) Rewind() { s.next = 0 }

// mayDelete reports whether deletions may enter the replication stream now.
func (s *Sweeper) mayDelete() bool {
	const writesWait = state.Paused | state.WritesHeld | state.Throttled
	return !s.State.Any(state.Loading | state.Stopping | state.Replica | writesWait)
}

// deleteSome deletes a batch of keys from a lost slot, and reports whether it deleted any. tx must hold no partition.
func (s *Sweeper) deleteSome(tx *keyspace.Txn) bool {
	if !s.mayDelete() {
		return false
	}
	for {
		slot, ok := s.Next(s.next)
		if !ok {
			return false
		}
		tx.HashSlots().Lock(slot)
		deleted := s.deleteBatch(tx, slot)
		tx.Unlock()
		if deleted {
			s.next = slot
			return true
		}
		s.next = slot + 1
	}
}

// deleteBatch deletes a few keys of a slot whose partition is locked, and reports whether there were any.
func (s *Sweeper) deleteBatch(tx *keyspace.Txn, slot int) bool {
	var db int
	var keys [][]byte
	tx.Uncounted(func() { db, keys = s.eraser.Erase(tx, slot) })
	if len(keys) == 0 {
		return false
	}

	s.Dirty.Add(int64(len(keys)))
	if s.Feed.Enabled() {
		out := resp.Writer{Buf: s.buf[:0]}
		out.Array(1 + len(keys))
		out.BulkString("UNLINK")
		for _, key := range keys {
			out.Bulk(key)
		}
		s.buf = out.Buf
		s.Feed.Append(db, s.buf)
	}
	return true
}

// batchesPerFlush is how many batches of deletions go to the AOF and the replicas together.
const batchesPerFlush = 32

// Sweep deletes keys for a tenth of a second at most, and reports whether it has deleted any.
// The caller holds no worker lock.
func (s *Sweeper) Sweep() (deleted bool) {
	end := monotonic() + tickPeriod
	more := true
	for batches := 1; more && monotonic() < end; batches++ {
		s.Background.Do(func(tx *keyspace.Txn) { more = s.deleteSome(tx) })
		if more {
			deleted = true
			s.pacer.Yield()
		}
		if batches%batchesPerFlush == 0 {
			s.Durability.Flush()
		}
	}
	s.Durability.Flush()
	return deleted
}
