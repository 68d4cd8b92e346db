package slots

import (
	"sigrun/internal/cluster/migration"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// sweeper deletes the keys of dirty slots, a batch at a time. migration.DirtySlots says which those
// are. The background worker uses it, and so does any worker that has locked all shards.
type sweeper struct {
	engine *exec.Engine
	dirty  *migration.DirtySlots

	next   int // no slot below it has had keys to delete since the last step
	eraser keyspace.Eraser
	buf    []byte
	pacer  thread.Pacer
}

// mayDelete reports whether deletions may enter the replication stream now.
func (s *sweeper) mayDelete() bool {
	return !s.engine.State.Any(state.Loading | state.Stopping | state.Paused | state.WritesHeld | state.Replica)
}

// deleteSome deletes a batch of dirty keys, and reports whether there was one. w has locked no shard.
func (s *sweeper) deleteSome(w *exec.Worker) bool {
	if !s.mayDelete() {
		return false
	}
	for {
		slot, ok := s.dirty.NextToDelete(s.next)
		if !ok {
			return false
		}
		w.Tx.HashSlots().Lock(slot)
		if w.Tx.Locks.Overtaken() { // by a script, which may have claimed the slot
			w.Tx.Unlock()
			return true
		}
		deleted := s.deleteBatch(w, slot)
		w.Tx.Unlock()
		if deleted {
			s.next = slot
			return true
		}
		s.next = slot + 1
	}
}

// deleteBatch deletes a few keys of a slot whose shard is locked, and reports whether there were any.
func (s *sweeper) deleteBatch(w *exec.Worker, slot int) bool {
	changes := w.Tx.Dirty
	db, keys := s.eraser.Erase(w.Tx, slot)
	w.Tx.Dirty = changes // a command that is running must not take the deletions for its own
	if len(keys) == 0 {
		return false
	}

	s.engine.Dirty.Add(int64(len(keys)))
	if s.engine.Feed.Enabled() {
		out := resp.Writer{Buf: s.buf[:0]}
		out.Array(1 + len(keys))
		out.BulkString("UNLINK")
		for _, key := range keys {
			out.Bulk(key)
		}
		s.buf = out.Buf
		s.engine.Feed.Append(db, s.buf)
	}
	return true
}

// batchesPerFlush is how many batches of deletions go to the AOF and the replicas together.
const batchesPerFlush = 32

// sweep deletes dirty keys until the next tick is due. The caller holds no gate.
func (s *Service) sweep() {
	end := monotonic() + tickPeriod
	more := true
	for batches := 1; more && monotonic() < end; batches++ {
		s.withWorker(func(w *exec.Worker) { more = s.sweeper.deleteSome(w) })
		if more {
			s.wakeup.Raise()
			s.sweeper.pacer.Yield()
		}
		if batches%batchesPerFlush == 0 {
			s.Engine.Durability.Flush()
		}
	}
	s.Engine.Durability.Flush()
}
