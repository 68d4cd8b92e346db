package exec

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
)

// loop is what the workers of one event loop share. Their common worker lock guards it.
type loop struct {
	// workerLock shares its mutex with the locks of the loop's workers. worker.visit takes it to read the loop's
	// sessions and counters.
	workerLock *keyspace.WorkerLock
	// worker is the worker that currently serves the loop. The loop's goroutine may read this field without the worker
	// lock.
	worker *worker
	spares []*worker // idle workers, kept for the next hand-over

	detached int          // number of workers running a detached command
	rejoined event.Signal // fires when a detached command ends
	// interpreters has a bit for each of the loop's interpreters that a detached command may use.
	interpreters uint8

	stopPauseTimer func() // cancels the timer that ends CLIENT PAUSE; may be nil

	net atomic.Pointer[netio.Loop] // lets other goroutines post; nil before the first turn
}

// post sends m to Engine.Message on the loop. A loop that never ran has no sessions, and gets nothing.
func (l *loop) post(m any) {
	if net := l.net.Load(); net != nil {
		net.Post(m)
	}
}

// postToAll posts f to each loop. Any goroutine may call it; it never blocks.
func (e *Engine) postToAll(f func(*worker)) {
	for _, l := range e.loops {
		l.post(f)
	}
}

// takeSpare returns an idle worker of the loop that w serves.
func (l *loop) takeSpare(w *worker) *worker {
	if last := len(l.spares) - 1; last >= 0 {
		spare := l.spares[last]
		l.spares = l.spares[:last]
		return spare
	}
	return w.engine.addWorker(w.turn.loopIndex, w.turn.workerLock.Sibling())
}
