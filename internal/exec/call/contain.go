package call

import (
	"sigrun/internal/command"
)

// containable reports whether a panic in the command's handler can leave nothing half changed.
// The commands that run scripts decide that for themselves, since they run other handlers.
func containable(spec *command.Spec) bool {
	return spec.Is(command.ReadOnly) && spec.Categories&command.CatScripting == 0
}

// read calls a handler that is containable. If it panics, only its command fails.
func (r *Runner) read(f *Frame, handler command.Handler) (err error) {
	c := &f.Ctx
	mark, locked, returned := c.W.Mark(), c.Tx.Locks.Held(), false
	defer func() {
		if returned || r.Panics == nil || c.Tx.Changing() {
			return
		}
		r.Panics.Record("the command '"+c.Spec.Name+"'", recover())
		f.endSection()
		if !locked && c.Tx.Locks.Held() {
			c.Tx.Unlock()
		}
		err = r.abandon(f, mark, command.ErrPanicked)
	}()
	err = r.invoke(f, handler)
	returned = true
	return err
}

// abandon takes back the reply that began at mark, and returns the command's error, which is usually err.
func (r *Runner) abandon(f *Frame, mark int, err error) error {
	c := &f.Ctx
	if c.W != &r.Output.W {
		c.W.Buf = c.W.Buf[:mark]
		return err
	}
	if !r.Output.TakeBack(mark) {
		f.Session.Quit() // the client would read anything further as a part of this reply
		return command.ErrNoReply
	}
	return err
}
