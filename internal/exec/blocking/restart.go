package blocking

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
)

// A read that has waited may take long, and a command can leave its loop only in a tick. So Poll does not run it.
// Its request stays in the client's input (session.RequestKept), and starts again with admission:
//
//	Block ──▶ ready:    restart ──▶ a tick: Resume, the handler ──▶ Block, or Consumed
//	      └─▶ given up: answer  ──▶ a tick passes over the request ──▶ Consumed

// restarts reports whether the request of w stays in its client's input.
func (w *wait) restarts() bool { return w.how.Ready != nil && w.spec.Is(command.ReadOnly) }

// restart lets the request of a wait that is ready start again. The session keeps the wait, for Resume.
func (b *Clients) restart(w *wait) {
	w.Cancel()
	b.stopPolling(w.session)
	w.session.Release(b.Turn.Now)
}

// Resume gives the command of a kept request of s what its earlier run has left.
func Resume(c *command.Ctx, s *session.Session) {
	w := s.Wait.(*wait)
	c.Argv, c.Resumed = w.argv, &w.how // the job may have views of those arguments
}

// Answered reports whether the next request of s is a kept one that has its reply already.
func Answered(s *session.Session) bool { return s.Is(session.RequestKept) && s.Wait == nil }

// Consumed follows the last try of the kept request of s.
func (b *Clients) Consumed(s *session.Session) {
	s.Set(session.RequestKept, false)
	if w, ok := s.Wait.(*wait); ok {
		w.end(b.Turn.Tx)
		s.Wait = nil
	}
}
