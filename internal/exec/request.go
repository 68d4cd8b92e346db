package exec

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/session"
)

// process checks the admission of one request. It then runs the request, queues it in a transaction, makes it wait, or
// refuses it.
func (w *worker) process(r *request) {
	s, argv := r.session, w.window.argvOf(r)
	w.messages.tracker.beforeRequest()
	w.output.beginReply()
	spec, err := command.Resolve(r.spec, argv)
	s.Active, s.Last = w.turn.now, spec
	w.frame.begin(s, spec, argv)

	w.frame.ctx.Keys = w.window.keysOf(r)
	// The window has hashed only the keys at fixed positions. Routing in a cluster needs all, so find them now.
	if !r.hashed && err == nil {
		w.frame.findKeys()
	}
	if s.Is(session.Newcomer|session.Limited) || r.skipped {
		if refusal := w.users.admit(r, spec, argv); refusal != nil {
			w.waitOrRefuse(r, refusal)
			return
		}
	}
	err = w.admission.Admit(s, spec, argv, err)
	if size := r.end - r.start; err == nil && size > largeInput {
		err = command.CheckRoom(&w.frame.ctx, w.copiedBytes(spec, argv, size))
	}
	// A command inside MULTI passes admission too, because a refusal has to abort its transaction.
	queued := err == nil && s.Queues(spec)
	if err == nil && !queued {
		err = w.execute()
	}
	switch {
	case queued:
		enqueue(&w.frame.ctx, s)
		w.stats.ChargeRequest(&w.frame.ctx, w.admission.Slot, r.end-r.start, w.output.size())
		w.output.endReply(s)
	case err == nil:
		w.complete(s, r.end-r.start)
	default:
		w.waitOrRefuse(r, err)
		return
	}
	w.messages.afterRequest(s, spec)
}

// copiedBytes estimates the memory that running a request of size bytes takes.
func (w *worker) copiedBytes(spec *command.Spec, argv [][]byte, size int) int {
	mayKeepNames := spec.Is(command.Blocking) || !spec.Any(command.ReadOnly|command.Write|command.MayReplicate)
	if mayKeepNames && !strings.HasSuffix(spec.Name, "unsubscribe") { // as WATCH and SUBSCRIBE do
		return size + len(argv)*keyOverhead
	}
	if !spec.Any(command.DenyOOM | command.MayReplicate) {
		return 0
	}
	longest := slices.MaxFunc(argv, func(a, b []byte) int { return len(a) - len(b) })
	return size + w.effects.copyOf(size-len(longest)) // the feed shares one large value
}

// waitOrRefuse handles a request that did not run. If err is a wait, the request restarts after it. Otherwise err
// becomes the reply.
func (w *worker) waitOrRefuse(r *request, err error) {
	if wait := command.WaitOf(err); wait != nil {
		w.awaitRestart(r, wait)
		return
	}
	w.reject(r.session, err)
	w.messages.afterRequest(r.session, w.frame.ctx.Spec)
}

// processUnusual handles a request whose session needs special treatment: it is retrying, debugging a script, importing
// slots, or has sent ASKING or CLIENT NO-TOUCH.
func (w *worker) processUnusual(r *request) {
	s := r.session
	switch {
	case isAnswered(s):
		w.output.beginReply()
		w.output.endReply(s)
		s.Set(session.Asking, false)
	case s.Input.Debugger != nil:
		w.debug(r)
	case s.Is(session.SlotImport):
		// Like a primary, the source of a slot migration has accepted the command, and decides when keys expire.
		w.frame.ctx.Origin = command.FromReplay
		w.process(r)
		w.frame.ctx.Origin = 0
	case s.Is(session.Asking):
		w.processAsking(r)
	case measure.IsConsole(s):
		measure.WithoutHits(w.tx, func() { w.process(r) })
	default:
		w.process(r)
	}
	if s.Is(session.Retrying) && !s.Is(session.Held) {
		w.endRetry(s)
	}
}

// processAsking processes a request that follows ASKING. It clears the flag after one command or one transaction.
func (w *worker) processAsking(r *request) {
	s := r.session
	w.process(r)
	startsAgain := s.Is(session.Held) && s.Is(session.Retrying)
	if !startsAgain && !s.Is(session.InMulti) && (s.Last == nil || s.Last.Name != "asking") {
		s.Set(session.Asking, false)
	}
}

// debuggerBreak is how long a script under the debugger pauses between time slices, so that other clients can run.
const debuggerBreak = 80 * time.Millisecond

// debug processes a request to the Lua debugger. Each such request runs as the script's EVAL, and has to pass the same
// admission checks.
func (w *worker) debug(r *request) {
	s, d := r.session, r.session.Input.Debugger
	spec, argv := d.Take(w.window.argvOf(r))
	w.messages.tracker.beforeRequest()
	w.output.beginReply()
	s.Active = w.turn.now
	w.frame.begin(s, spec, argv)
	w.frame.findKeys()
	err := w.admission.Admit(s, spec, argv, nil)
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
	w.output.endReply(s)
	w.messages.afterRequest(s, spec)
}

// complete ends the reply of a request that has run, and records the request for MONITOR, the audit file and the
// statistics. size is the request's length in bytes.
func (w *worker) complete(s *session.Session, size int) {
	c := &w.frame.ctx
	w.messages.monitor.ran(c, s)
	if w.stats.Auditing() {
		w.stats.Audit(c, s, w.output.written())
	}
	w.output.endReply(s)
	if w.output.group.on {
		w.output.narrowBarrier(c)
	}
	w.stats.Received(c, s, size)
	w.stats.Replied(c, s, w.output.size())
	w.stats.Trace(c, s, w.output.size())
	w.stats.ChargeRequest(c, w.admission.Slot, size, w.output.size())
}
