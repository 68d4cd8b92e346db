package limits

import (
	"sigrun/internal/exec/session"
	"sigrun/internal/logs"
)

// largeInput is the amount of input, in bytes, that is measured at once instead of
// at the next cron.
const largeInput = 64 << 10

// AwaitInput handles a session whose next request is incomplete. It closes s if the
// request and its transaction exceed the query buffer limit. Otherwise it tells the
// connection how much input to collect.
func (g *Guard) AwaitInput(s *session.Session) {
	unread := len(s.Conn.In) - s.Input.Parsed
	_, queued := s.Multi.Queued()
	if unread+queued > s.InputLimit() {
		g.Sessions.Counts.InLimit.Add(1)
		g.Logf(logs.Warning, "Closing client that reached max query buffer length: %s", g.Turn.View().ForLog(s))
		s.Abort(errQueryLimit)
		return
	}
	if unread+queued > largeInput {
		s.Measure()
		g.EvictClients()
	}
	if !s.Is(session.Closing) {
		s.Conn.Want(g.nextCheck(s, unread))
		s.Conn.Expect(s.Input.Parser.Value())
	}
}

// nextCheck is how many bytes of input s should have when it is parsed again. That may
// be less than its request needs, so that a client that sends too much is stopped early.
func (g *Guard) nextCheck(s *session.Session, unread int) int {
	want := s.Input.Parser.Want()
	if want <= largeInput {
		return want
	}
	want = min(want, s.InputLimit()+1)
	if g.memoryLimit() > 0 {
		want = min(want, unread+largeInput)
	}
	return want
}

// CheckRequest may close s, or other clients, before a request of n bytes runs.
func (g *Guard) CheckRequest(s *session.Session, n int) {
	if n > largeInput {
		g.checkLargeRequest(s)
	}
}

func (g *Guard) checkLargeRequest(s *session.Session) {
	if g.memoryLimit() > 0 {
		s.Measure()
		g.EvictClients()
	}
}
