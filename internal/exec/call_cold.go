package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// invoke calls a handler. With a tier, it first gets the cold values of the command's keys, so that a failure comes
// before any change. A lookup of another key may still fail, and then unwinds the handler.
func (w *worker) invoke(f *frame, handler command.Handler) error {
	if !f.ctx.Tx.Tiered() {
		return handler(&f.ctx)
	}
	return w.invokeTiered(f, handler)
}

func (w *worker) invokeTiered(f *frame, handler command.Handler) (err error) {
	c := &f.ctx
	if f.needsCopies() {
		if err := c.Tx.Cold().Prepare(c.Keys); err != nil {
			return err
		}
	}
	mark := c.W.Mark()
	defer func() {
		if failure := c.Tx.Cold().TakeFailure(); failure != nil && !c.Tx.Changing() {
			_ = recover().(*keyspace.ColdError)
			f.endSection()
			err = w.abandonReply(f, mark, failure)
		}
	}()
	err = handler(c)
	if wait := command.WaitOf(err); wait != nil && wait.Then != nil {
		c.Tx.Cold().RecallCopied(c.Keys) // the rest of a command cannot leave its loop to wait for the disk
	}
	return err
}

// needsCopies reports whether the handler that is about to run may look at cold values of its keys. A script leaves
// that to the commands that it calls, and a command that continues has recalled them when it began.
func (f *frame) needsCopies() bool {
	c, inMemory := &f.ctx, f.inMemory
	f.inMemory = false
	if inMemory || !c.Tx.Cold().Wanted() || !c.Tx.Locks.Held() || !c.Tx.Keyspace().Tier.InUse() {
		return false
	}
	continues := c.Resumed != nil && c.Resumed.Then != nil
	return !continues && !c.Spec.RunsScript()
}
