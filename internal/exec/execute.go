package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/multi"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
)

// execute runs the admitted command in the frame: it locks the shards, calls the handler, commits
// the effects, serves the clients that were blocked on the changed keys, and unlocks. An error
// means that nothing has happened: admission changed its mind, or keys are evicted first.
func (w *Worker) execute() error {
	c, s := &w.frame.Ctx, w.frame.Session
	began := w.Stats.Start(c.Spec, len(c.Argv))
	if began != 0 {
		w.effects.Publish()
	}
	locked, err := w.lockShards(c, s)
	if err != nil {
		return err
	}
	w.runner.Run(&w.frame)
	w.effects.Commit(c, s)
	if c.Outcome.Block != nil {
		w.Blocking.Block(&w.frame, w.Stats.Since(began))
		began = 0 // its time counts when the wait ends
	}
	if locked {
		w.Blocking.Serve()
		w.Tx.Unlock()
		w.Blocking.ServeRest()
	}
	if c.Outcome.Postponed {
		return errEvicting
	}
	if began == 0 {
		return nil
	}
	nanos := w.Stats.Since(began)
	w.Stats.ChargeSlot(w.Admission.Slot, nanos, 0, 0)
	if w.Stats.Finished(c, s, nanos) {
		w.Turn.SetNow(w.engine.Clock.Wall() / 1000) // later commands must not count from before it
	}
	return nil
}

// lockShards locks the shards that the command needs, and reports whether it needs any.
func (w *Worker) lockShards(c *command.Ctx, s *session.Session) (locked bool, err error) {
	tx := w.Tx
	tx.Select(s.DB)
	tx.NoTouch = s.Is(session.NoTouch)
	tx.SeeExpired = s.Is(session.Internal) || s.Is(session.ImportSource) && w.engine.State.Any(state.Importing)
	locked = true
	switch {
	case c.Spec.Everywhere(c.Argv):
		tx.Locks.LockAllOrBorrow()
	case len(c.Keys) > 0:
		tx.Lock(c.Keys)
	default:
		locked = s.Is(session.InMulti) && multi.IsExec(c.Spec) && w.multi.Lock(s)
	}
	w.Messages.Locked(s)
	if tx.Locks.All() || w.Admission.Recheck {
		err = w.Admission.AdmitAfterWait(s, c.Spec, c.Argv)
		w.Admission.Recheck = false
		if err != nil {
			tx.Unlock()
			return false, err
		}
	}
	return locked, nil
}
