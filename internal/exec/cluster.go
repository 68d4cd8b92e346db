package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/window"
)

// processAsking is process after ASKING, which holds for one command or one transaction.
func (w *Worker) processAsking(r *window.Request) {
	s := r.Session
	w.process(r)
	postponed := s.Is(session.Held) && s.Input.Parsed == r.Start
	if !postponed && !s.Is(session.InMulti) && (s.Last == nil || s.Last.Name != "asking") {
		s.Set(session.Asking, false)
	}
}

// processImported is process for the source of a slot migration. Like a primary, the source has
// judged the command already, and says when keys expire.
func (w *Worker) processImported(r *window.Request) {
	w.frame.Ctx.Origin, w.Tx.Timeless = command.FromReplay, true
	w.process(r)
	w.frame.Ctx.Origin, w.Tx.Timeless = 0, false
}
