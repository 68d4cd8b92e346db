package exec

import (
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/exec/blocking"
	"sigrun/internal/exec/parking"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/net/netio"
)

// loop is what the workers of one event loop share. Their common gate guards it.
type loop struct {
	worker *Worker   // serves the loop now; the goroutine that runs the loop may read it without the gate
	spares []*Worker // idle, for the next hand-over

	detached int // workers that run a slow command beside the loop
	parking  parking.Queue

	net atomic.Pointer[netio.Loop] // nil before the first turn; for other goroutines
}

func newLoop(e *Engine) *loop {
	l := new(loop)
	l.parking = parking.Queue{Aging: &e.Keyspace.Gates.Aging, Counts: &e.Slow.Counts, Post: l.post}
	return l
}

// retryStalled and releaseParked are messages for the parking.Queue of a loop.
func retryStalled(t *turn.Turn)  { t.Parking.Retry(t.Now) }
func releaseParked(t *turn.Turn) { t.Parking.ReleaseAll(t.Now) }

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
func (l *loop) takeSpare(w *Worker) *Worker {
	if last := len(l.spares) - 1; last >= 0 {
		spare := l.spares[last]
		l.spares = l.spares[:last]
		return spare
	}
	return w.engine.addWorker(w.Turn.Worker, w.gate.Sibling())
}

// holdsBack reports whether a request has to wait because it might be one slow command too many.
func (l *loop) holdsBack(c *command.Ctx, s *session.Session) bool {
	if c.Spec.Brief(len(c.Argv)) || !c.Spec.UsesData() {
		return false
	}
	return l.parking.HoldsBack(s) || l.detached >= maxLongReads && c.Spec.MayReadInSlices()
}

// prepareRetry precedes the handler of a request that has had to wait.
func (l *loop) prepareRetry(c *command.Ctx, s *session.Session) {
	if !c.Spec.Brief(len(c.Argv)) { // it may run long, and nobody has to hold back for it now
		l.parking.Aging.Served(&s.Input.Age)
	}
	if s.Is(session.RequestKept) {
		blocking.Resume(c, s)
	}
}
