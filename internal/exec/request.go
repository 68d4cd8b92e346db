package exec

import (
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/session"
)

// process takes one request through admission, and then the request is queued, is done, waits or is refused.
func (w *Worker) process(r *request) {
	s, argv := r.Session, w.window.argvOf(r)
	w.Messages.Tracker.BeforeRequest()
	w.output.BeginReply()
	spec, err := command.Resolve(r.Spec, argv)
	s.Active, s.Last = w.Turn.Now, spec
	w.frame.Begin(s, spec, argv)

	w.frame.Ctx.Keys = w.window.keysOf(r)
	// The window has hashed only the keys at fixed positions. Routing in a cluster needs all, so find them now.
	if !r.Hashed && err == nil {
		w.frame.FindKeys()
	}
	err = w.Admission.Admit(s, spec, argv, err)
	// A command inside MULTI passes admission too, because a refusal has to abort its transaction.
	queued := err == nil && s.Queues(spec)
	if err == nil && !queued {
		err = w.execute()
	}
	switch {
	case queued:
		enqueue(&w.frame.Ctx, s, w.engine.Keyspace.Databases())
		w.Stats.ChargeRequest(&w.frame.Ctx, w.Admission.Slot, r.End-r.Start, w.output.Size())
		w.output.EndReply(s)
	case err == nil:
		w.complete(s, r.End-r.Start)
	default:
		w.waitOrRefuse(r, err)
		return
	}
	w.Messages.AfterRequest(s, spec)
}

// waitOrRefuse ends a try in which the request has not run.
func (w *Worker) waitOrRefuse(r *request, err error) {
	if wait := command.WaitOf(err); wait != nil {
		w.awaitRestart(r, wait)
		return
	}
	w.reject(r.Session, err)
	w.Messages.AfterRequest(r.Session, w.frame.Ctx.Spec)
}

// processUnusual is process for a session in a state that needs more.
func (w *Worker) processUnusual(r *request) {
	s := r.Session
	switch {
	case isAnswered(s):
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
	if s.Is(session.Retrying) && !s.Is(session.Held) {
		w.endRetry(s)
	}
}

// processAsking is process after ASKING, which holds for one command or one transaction.
func (w *Worker) processAsking(r *request) {
	s := r.Session
	w.process(r)
	startsAgain := s.Is(session.Held) && s.Is(session.Retrying)
	if !startsAgain && !s.Is(session.InMulti) && (s.Last == nil || s.Last.Name != "asking") {
		s.Set(session.Asking, false)
	}
}

// processImported is process for the source of a slot migration. Like a primary, the source has
// judged the command already, and says when keys expire.
func (w *Worker) processImported(r *request) {
	w.frame.Ctx.Origin, w.Tx.IgnoreTTL = command.FromReplay, true
	w.process(r)
	w.frame.Ctx.Origin, w.Tx.IgnoreTTL = 0, false
}

// debuggerBreak is how long the other clients have the server between two slices of a script that is being debugged.
const debuggerBreak = 80 * time.Millisecond

// debug is process for a request to the Lua debugger. Each one runs as the script's EVAL, and
// has to pass the same checks.
func (w *Worker) debug(r *request) {
	s, d := r.Session, r.Session.Input.Debugger
	spec, argv := d.Take(w.window.argvOf(r))
	w.Messages.Tracker.BeforeRequest()
	w.output.BeginReply()
	s.Active = w.Turn.Now
	w.frame.Begin(s, spec, argv)
	w.frame.FindKeys()
	err := w.Admission.Admit(s, spec, argv, nil)
	if err == nil {
		err = w.execute()
	}
	if err == nil && d.Unfinished() {
		err = &command.Wait{Reason: command.ForPause, Until: event.After(debuggerBreak)}
	}
	if err != nil {
		w.waitOrRefuse(r, err)
		return
	}
	w.output.EndReply(s)
	w.Messages.AfterRequest(s, spec)
}

// complete reports a request of size bytes that has run, and ends its reply.
func (w *Worker) complete(s *session.Session, size int) {
	c := &w.frame.Ctx
	w.Messages.Monitor.Ran(c, s)
	if w.Stats.Auditing() {
		w.Stats.Audit(c, s, w.output.Written())
	}
	w.output.EndReply(s)
	w.output.WaitForKeys(c)
	w.Stats.Received(c, s, size)
	w.Stats.Replied(c, s, w.output.Size())
	w.Stats.Trace(c, s, w.output.Size())
	w.Stats.ChargeRequest(c, w.Admission.Slot, size, w.output.Size())
}
