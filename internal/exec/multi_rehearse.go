package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
)

// Rehearse runs the handler of a queued read before its transaction begins, and returns the handler's error. c is the
// EXEC, and has locked all partitions. The handler finds resumed in Ctx.Resumed. It must write no reply, and its call
// is neither counted nor shown to monitors.
func Rehearse(c *command.Ctx, q session.Queued, resumed *command.Wait) error {
	w := workerOf(c)
	f := w.multi.frame
	f.begin(SessionOf(c), q.Spec, q.Argv)
	f.findKeys()
	f.ctx.Batch.Reset()
	f.ctx.Resumed = resumed
	err := w.invokeContained(f, q.Spec.Run)
	f.ctx.Resumed = nil
	f.trim()
	return err
}
