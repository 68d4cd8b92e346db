package exec

import (
	"sync"

	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// Background is how a service reaches keys and sessions from goroutines of its own. It is safe for concurrent use, and
// runs one callback at a time. Its methods block, so do not call them from a handler or from within a callback.
// The service has to stop calling them before the keyspace is closed.
type Background struct {
	// mu serializes the callbacks. The worker lock is not enough, because a worker briefly releases it to stop the
	// world.
	mu     sync.Mutex
	worker *worker
}

// NewBackground returns the Background for one service. Call it before the server accepts clients.
func (e *Engine) NewBackground() *Background {
	return &Background{worker: e.addWorker(session.NoWorker, e.Keyspace.NewWorkerLock())}
}

// NewInspector returns a Background that may only call Inspect. In return it keeps working, as the event loops do,
// while a slow command has stopped the world. Call it before the first transaction.
func (e *Engine) NewInspector() *Background {
	return &Background{worker: e.addWorker(session.NoWorker, e.Keyspace.NewLoopLock())}
}

// Do calls f while commands go on running. f locks the partitions that it needs through tx, and unlocks them before it
// returns. Nobody can stop the world meanwhile, so split long work into calls of under a millisecond. Keys that expire
// or are evicted in tx reach the feed and the clients as usual, but other changes do not: see [World.Run]. tx starts in
// the mode keyspace.Client.
func (b *Background) Do(f func(tx *keyspace.Txn)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.worker
	w.beginTurn(nil)
	defer w.turn.workerLock.Unlock()
	f(w.tx)
	w.tx.End()
	w.blocked.serveExpiredOrEvicted()
	w.messages.tracker.broadcast()
}

// StopTheWorld waits for the running commands to end, however slow they are, and calls f before any other starts. All
// clients wait for f, so keep it short. In particular, each value that f reads from the disk tier makes them wait for
// the disk. (A [keyspace.Snapshot] does not stop clients, but only one can exist at a time, and package persist owns
// it.)
//
// The world can also be stopped while the server loads its data, or is a replica: check [state.State] in f.
func (b *Background) StopTheWorld(f func(world *World)) {
	world, needsFlush := &b.worker.world, false
	b.Do(func(tx *keyspace.Txn) {
		tx.LockAll()
		defer tx.Unlock()
		b.worker.turn.readClock() // the wait may have been long
		f(world)
		needsFlush, world.needsFlush = world.needsFlush, false
	})
	if needsFlush {
		b.worker.engine.Durability.Flush()
	}
}

// Inspect calls f with all workers paused, without waiting for slow commands.
func (b *Background) Inspect(f func(in Inspection)) {
	b.Do(func(tx *keyspace.Txn) {
		tx.Locks.Observe()
		defer tx.Unlock()
		f(Inspection{Tx: tx, worker: b.worker})
	})
}
