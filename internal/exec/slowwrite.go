package exec

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
)

// A replica applies slow writes one after the other. It would fall ever further behind a primary that kept running
// them side by side. So a client that repeats a slow write has to acquire the semaphore Slow.writes first. Any other
// write is known to be slow only at its hand-over. It shares the semaphore from then on, unless somebody is waiting.

// write follows the running request of a worker, if that is a write which may be preempted, or a transaction with
// one. The zero value is any other request.
type write struct {
	spec         *command.Spec
	hasSemaphore bool
}

// errAwaitsSemaphore means that the request has a place at Slow.writes, and has to be parked.
var errAwaitsSemaphore = errors.New("the request waits for another slow write")

// begin precedes a request of s that may be preempted. Unless it returns errAwaitsSemaphore, finish or release
// must follow.
func (w *write) begin(e *Engine, s *session.Session, c *command.Ctx) error {
	if !isLargeWrite(s, c) {
		return nil
	}
	takesTurns := c.Spec == s.Input.SlowWrite && e.Sessions.Counts.Replicas.Load() > 0
	if takesTurns && !e.Slow.writes.TryAcquire(s) {
		return errAwaitsSemaphore
	}
	*w = write{spec: c.Spec, hasSemaphore: takesTurns}
	return nil
}

// isLargeWrite reports whether the request changes data, and its time may grow with that data.
func isLargeWrite(s *session.Session, c *command.Ctx) bool {
	r := admission.Request{Session: s, Spec: c.Spec}
	return r.Any(command.Write) && !c.Spec.Brief(len(c.Argv))
}

func (w *write) running() bool { return w.spec != nil }

// handOver notes that the request leaves its loop.
func (w *write) handOver(e *Engine) {
	if w.running() && !w.hasSemaphore {
		w.hasSemaphore = e.Slow.writes.TryShare()
	}
}

// finish follows a write that has run. The session remembers whether it was slow.
func (w *write) finish(e *Engine, s *session.Session, wasSlow bool) {
	switch {
	case wasSlow:
		s.Input.SlowWrite = w.spec
	case w.spec == s.Input.SlowWrite:
		s.Input.SlowWrite = nil
	}
	w.release(e)
}

// release ends the request, whether it has run or not.
func (w *write) release(e *Engine) {
	if w.hasSemaphore {
		e.Slow.writes.Release()
	}
	*w = write{}
}
