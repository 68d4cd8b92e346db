package exec

import (
	"sigrun/internal/command"
)

// containable reports whether a panic in the command's handler can leave nothing half changed.
// The commands that run scripts decide that for themselves, since they run other handlers.
func containable(spec *command.Spec) bool {
	return spec.Is(command.ReadOnly) && spec.Categories&command.CatScripting == 0
}

// invokeContained calls a handler that is containable. If it panics, only its command fails.
func (w *worker) invokeContained(f *frame, handler command.Handler) (err error) {
	c := &f.ctx
	mark, locked, returned := c.W.Mark(), c.Tx.Locks.Held(), false
	defer func() {
		if returned || w.engine.Panics == nil || c.Tx.Changing() {
			return
		}
		w.engine.Panics.Record("the command '"+c.Spec.Name+"'", recover())
		f.endSection()
		if !locked && c.Tx.Locks.Held() {
			c.Tx.Unlock()
		}
		err = w.abandonReply(f, mark, command.ErrPanicked)
	}()
	err = f.invoke(handler)
	returned = true
	return err
}

// abandonReply takes back the reply that began at mark, and returns the command's error, which is usually err.
func (w *worker) abandonReply(f *frame, mark int, err error) error {
	c := &f.ctx
	if c.W != &w.output.writer {
		c.W.Buf = c.W.Buf[:mark]
		return err
	}
	if !w.output.takeBack(mark) {
		f.session.Quit() // the client would read anything further as a part of this reply
		return command.ErrNoReply
	}
	return err
}
