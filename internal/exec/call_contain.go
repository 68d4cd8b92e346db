package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/sys/logs"
)

// containable reports whether it is safe to recover from a panic in the command's handler, because the handler changes
// no data. Script commands are excluded: they run other handlers, and decide about recovery themselves.
func containable(spec *command.Spec) bool {
	return spec.Is(command.ReadOnly) && spec.Categories&command.CatScripting == 0
}

// invokeContained calls a read-only handler, and turns a panic into an error for that command alone.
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

// abandonReply discards the partial reply that began at offset mark, and returns err. If part of the reply has already
// gone to the connection, it closes the session and returns command.ErrNoReply instead.
func (w *worker) abandonReply(f *frame, mark int, err error) error {
	c := &f.ctx
	if c.W != &w.output.writer {
		c.W.Buf = c.W.Buf[:mark]
		return err
	}
	if !w.output.truncate(mark) {
		w.engine.ClientLog.Logf(logs.Warning, "Closing a client in the middle of a reply (%v): %s",
			err, w.turn.view().ForLog(f.session))
		f.session.Quit() // the client would read anything further as a part of this reply
		return command.ErrNoReply
	}
	return err
}
