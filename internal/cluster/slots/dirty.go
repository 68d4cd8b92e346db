package slots

import (
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// Sweeper deletes the keys of slots that a server has lost, a batch at a time. One background worker uses it, and so
// does any worker that has locked all partitions.
type Sweeper struct {
	Engine *exec.Engine
	// Next returns the first slot at or after from whose keys are to be deleted. Its caller holds a worker lock.
	Next func(from int) (slot int, ok bool)

	next   int // no slot below it has had keys to delete since Rewind
	eraser keyspace.Eraser
	buf    []byte
	pacer  thread.Pacer
}

// Rewind follows a change of the slots that Next returns. The caller has locked all partitions.
func (s *Sweeper) Rewind() { s.next = 0 }

// mayDelete reports whether deletions may enter the replication stream now.
func (s *Sweeper) mayDelete() bool {
	const writesWait = state.Paused | state.WritesHeld | state.Throttled
	return !s.Engine.State.Any(state.Loading | state.Stopping | state.Replica | writesWait)
}

// deleteSome deletes a batch of dirty keys, and reports whether there was one. w has locked no shard.
func (s *Sweeper) deleteSome(w *exec.Worker) bool {
	if !s.mayDelete() {
		return false
	}
	for {
		slot, ok := s.Next(s.next)
		if !ok {
			return false
		}
		w.Tx.HashSlots().Lock(slot)
		deleted := s.deleteBatch(w, slot)
		w.Tx.Unlock()
		if deleted {
			s.next = slot
			return true
		}
		s.next = slot + 1
	}
}

// deleteBatch deletes a few keys of a slot whose partition is locked, and reports whether there were any.
func (s *Sweeper) deleteBatch(w *exec.Worker, slot int) bool {
	changes := w.Tx.Dirty
	db, keys := s.eraser.Erase(w.Tx, slot)
	w.Tx.Dirty = changes // a command that is running must not take the deletions for its own
	if len(keys) == 0 {
		return false
	}

	s.Engine.Dirty.Add(int64(len(keys)))
	if s.Engine.Feed.Enabled() {
		out := resp.Writer{Buf: s.buf[:0]}
		out.Array(1 + len(keys))
		out.BulkString("UNLINK")
		for _, key := range keys {
			out.Bulk(key)
		}
		s.buf = out.Buf
		s.Engine.Feed.Append(db, s.buf)
	}
	return true
}

// batchesPerFlush is how many batches of deletions go to the AOF and the replicas together.
const batchesPerFlush = 32

// Sweep deletes keys for a tenth of a second at most, and reports whether it has deleted any. withWorker calls its
// argument in a turn of a background worker. The caller holds no worker lock.
func (s *Sweeper) Sweep(withWorker func(func(w *exec.Worker))) (deleted bool) {
	end := monotonic() + tickPeriod
	more := true
	for batches := 1; more && monotonic() < end; batches++ {
		withWorker(func(w *exec.Worker) { more = s.deleteSome(w) })
		if more {
			deleted = true
			s.pacer.Yield()
		}
		if batches%batchesPerFlush == 0 {
			s.Engine.Durability.Flush()
		}
	}
	s.Engine.Durability.Flush()
	return deleted
}
