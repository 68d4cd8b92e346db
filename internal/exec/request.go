package exec

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/blocking"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/multi"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/window"
)

// errRestarts means that a request waits in its input until something releases its session: awaitEviction, or
// the end of a blocked read.
var errRestarts = errors.New("the request will start again")

// process takes one request through admission, and then executes, queues, postpones or
// rejects it.
func (w *Worker) process(r *window.Request) {
	s, argv := r.Session, w.window.Argv(r)
	w.Messages.Tracker.BeforeRequest()
	w.output.BeginReply()
	spec, err := command.Resolve(r.Spec, argv)
	s.Active, s.Last = w.Turn.Now, spec
	w.frame.Begin(s, spec, argv)

	w.frame.Ctx.Keys = w.window.Keys(r)
	if !r.Hashed && err == nil {
		w.frame.FindKeys()
	}
	err = w.Admission.Admit(s, spec, argv, err)
	queued := err == nil && multi.Queues(s, spec)
	if err == nil && !queued {
		err = w.execute()
	}
	switch {
	case queued:
		multi.Enqueue(&w.frame.Ctx, s, w.engine.Keyspace.Databases())
		w.Stats.ChargeRequest(&w.frame.Ctx, w.Admission.Slot, r.End-r.Start, w.output.Size())
		w.output.EndReply(s)
	case err == nil:
		w.complete(s, r.End-r.Start)
	case err == admission.ErrPostponed:
		w.roster().Postpone(s, r.Start)
		return
	case err == admission.ErrParked:
		w.loop.parking.Park(s, r.Start, w.Admission.Stall)
		return
	case err == errRestarts:
		s.Rewind(r.Start)
		s.Hold()
		w.Messages.Mailbox.CatchUp(s)
		return
	default:
		w.reject(s, err)
	}
	w.Messages.AfterRequest(s, spec)
}

// processUnusual is process for a session in a state that needs more.
func (w *Worker) processUnusual(r *window.Request) {
	s := r.Session
	switch {
	case blocking.Answered(s):
		w.output.BeginReply()
		w.output.EndReply(s)
		s.Set(session.Asking, false)
	case s.Input.Debugger != nil:
		w.debug(r)
	case s.Is(session.SlotImport):
		w.processImported(r)
	case s.Is(session.Asking):
		w.processAsking(r)
	case measure.IsConsole(s):
		measure.WithoutHits(w.Tx, func() { w.process(r) })
	default:
		w.process(r)
	}
	if s.Is(session.Parked) {
		w.loop.parking.Tried(s)
	}
	if consumed := s.Input.Parsed > r.Start; consumed && s.Is(session.RequestKept) {
		w.Blocking.Consumed(s)
	}
}

// debug is process for a request to the Lua debugger. Each one runs as the script's EVAL, and
// has to pass the same checks.
func (w *Worker) debug(r *window.Request) {
	s, d := r.Session, r.Session.Input.Debugger
	spec, argv := d.Take(w.window.Argv(r))
	w.Messages.Tracker.BeforeRequest()
	w.output.BeginReply()
	s.Active = w.Turn.Now
	w.frame.Begin(s, spec, argv)
	w.frame.FindKeys()
	err := w.Admission.Admit(s, spec, argv, nil)
	if err == nil {
		err = w.execute()
	}
	switch {
	case err == admission.ErrPostponed, err == nil && d.Unfinished():
		w.roster().Postpone(s, r.Start)
	case err == admission.ErrParked:
		w.loop.parking.Park(s, r.Start, w.Admission.Stall)
	case err == nil:
		w.output.EndReply(s)
	default:
		w.reject(s, err)
	}
	w.Messages.AfterRequest(s, spec)
}

// complete reports a request of size bytes that has run, and ends its reply.
func (w *Worker) complete(s *session.Session, size int) {
	c := &w.frame.Ctx
	w.Messages.Monitor.Ran(c, s)
	if w.Stats.Auditing() {
		w.Stats.Audit(c, s, w.output.Written(), false)
	}
	w.output.EndReply(s)
	w.output.WaitForKeys(c)
	w.Stats.Received(c, s, size)
	w.Stats.Replied(c, s, w.output.Size())
	w.Stats.Trace(c, s, w.output.Size())
	w.Stats.ChargeRequest(c, w.Admission.Slot, size, w.output.Size())
}
