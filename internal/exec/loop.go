package exec

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
)

// loop is what the workers of one event loop share. Their common worker lock guards it.
type loop struct {
	workerLock *keyspace.WorkerLock // a sibling of the workers' worker locks, for visitors
	// serves the loop now; the goroutine that runs the loop may read it without the worker lock
	worker *worker
	spares []*worker // idle, for the next hand-over

	detached int          // workers that run a slow command beside the loop
	rejoined event.Signal // fires when detached falls

	stopPauseTimer func() // see endPauseWhenDue; may be nil

	net atomic.Pointer[netio.Loop] // nil before the first turn; for other goroutines
}

// post sends m to Engine.Message on the loop. A loop that never ran has no sessions, and gets nothing.
func (l *loop) post(m any) {
	if net := l.net.Load(); net != nil {
		net.Post(m)
	}
}

// postToAll posts m to each loop. Any goroutine may call it; it never blocks.
func (e *Engine) postToAll(m any) {
	for _, l := range e.loops {
		l.post(m)
	}
}

// takeSpare returns an idle worker of the loop that w serves.
func (l *loop) takeSpare(w *worker) *worker {
	if last := len(l.spares) - 1; last >= 0 {
		spare := l.spares[last]
		l.spares = l.spares[:last]
		return spare
	}
	return w.engine.addWorker(w.turn.loopIndex, w.workerLock.Sibling())
}
