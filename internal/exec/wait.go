package exec

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/waits"
	"sigrun/internal/sys/thread"
)

// This file is the worker's side of a wait. The package comment has the overview, and package waits the protocol.

// handlerWaits acts on the wait that a handler has returned, while the command's partitions are still locked. Usually
// it blocks the client immediately. If the request is to restart from the beginning, it instead returns the wait for
// awaitRestart, because the worker may have to rejoin its loop first.
func (w *worker) handlerWaits(wait *command.Wait, began clock.Mono) error {
	c := &w.frame.ctx
	invariant.Assert(c.Budget().Closed(), "W2: a waiting request holds a budget")
	if wait.StartsAgain() {
		invariant.Assert(c.Outcome.Changes == 0 && !c.Outcome.Published, "W3: a request starts again after a change")
		return wait
	}
	w.blocked.block(&w.frame, wait, w.stats.Since(began))
	return nil
}

// awaitRestart puts the running request back into its client's input, until the wait is over.
func (w *worker) awaitRestart(r *request, wait *command.Wait) {
	invariant.Assert(!w.tx.Locks.Held() && !w.tx.Locks.Detached(),
		"W2: a waiting request holds a partition or a detached lock")
	invariant.Assert(w.output.size() == 0, "W3: a request starts again after a reply")
	r.session.Rewind(r.start)
	w.blocked.block(&w.frame, wait, 0)
	w.messages.mailbox.catchUp(r.session)
}

// prepareRetry restores the saved state of a request that restarts after a wait. It is called just before the handler,
// with the partitions locked.
func prepareRetry(c *command.Ctx, r *waits.Request) {
	if !c.Spec.Brief(len(c.Argv)) { // the command may run long, so stop making others wait for it
		r.ResetAge()
	}
	if r.Saved == nil {
		return
	}
	cmd := blockedCommandOf(r)
	c.Resume(cmd.request.Wait)
	if len(cmd.argv) > 0 {
		// Use the saved arguments. Unlike the input buffer, they stay valid for a background job that refers to them.
		c.Argv = cmd.argv
	}
}

// endRetry clears the wait state of s after a restarted request has made its final attempt.
func (w *worker) endRetry(s *session.Session) {
	s.Set(session.Retrying, false)
	w.blocked.forget(s)
}

// fairnessWait returns a wait if a potentially slow request must let an older request go first, or is a long read on a
// loop with too many detached commands. Otherwise it returns nil.
//
// A request that finds a partition held by a slow command retries later instead of queueing on the lock. In a queue it
// would keep its other partitions, and block their keys too. The price is that a series of slow commands could starve
// it. So after its second failed attempt, the clients whose last command was slow have to wait for it. If that does not
// help, every command that might be slow has to.
func (w *worker) fairnessWait(c *command.Ctx, s *session.Session) *command.Wait {
	if c.Spec.Brief(len(c.Argv)) || !c.Spec.UsesData() {
		return nil
	}
	aging := w.engine.Sessions.Waits.Aging
	eased := aging.Eased.Next()
	urgency := aging.Urgency()
	isSuspect := urgency == thread.Starving || s.Is(session.WasSlow)
	switch {
	case urgency > s.Wait.Urgency() && isSuspect:
		return &command.Wait{Reason: command.ForFairness, Until: eased}
	case w.loop.detached >= maxLongReads && c.Spec.MayReadInSlices():
		// The count changes only under the worker lock, so it cannot have fallen since the test.
		return &command.Wait{Reason: command.ForFairness, Until: w.loop.rejoined.Next()}
	}
	return nil
}
