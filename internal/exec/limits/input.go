package limits

import (
	"slices"

	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

// largeInput is the amount of input, in bytes, that is measured at once instead of
// at the next cron.
const largeInput = 64 << 10

// AwaitInput handles a session whose next request is incomplete. It closes s if the
// argument that is arriving and the queued transaction exceed the query buffer limit. As in
// Valkey, the request's earlier arguments do not count. Otherwise it tells the connection
// how much input to collect.
func (g *Guard) AwaitInput(s *session.Session) {
	unread := len(s.Conn.In) - s.Input.Parsed
	_, queued := s.Multi.Queued()
	if unread-s.Input.Parser.Scanned()+queued > s.InputLimit() {
		g.closeForInput(s)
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

func (g *Guard) closeForInput(s *session.Session) {
	g.Sessions.Counts.InLimit.Add(1)
	g.Logf(logs.Warning, "Closing client that reached max query buffer length: %s", g.Turn.View().ForLog(s))
	s.Abort(errQueryLimit)
}

// nextCheck is how many bytes of input s should have when it is parsed again. That may
// be less than its request needs, so that a client that sends too much is stopped early.
func (g *Guard) nextCheck(s *session.Session, unread int) int {
	want := s.Input.Parser.Want()
	if want <= largeInput {
		return want
	}
	if scanned, limit := s.Input.Parser.Scanned(), s.InputLimit(); want-scanned > limit {
		want = scanned + limit + 1
	}
	if ClientMemory(g.Config) > 0 {
		want = min(want, unread+largeInput)
	}
	return want
}

// CheckRequest may close s, or other clients, before a request of n bytes runs.
func (g *Guard) CheckRequest(s *session.Session, argv [][]byte, n int) {
	if n > largeInput {
		g.checkLargeRequest(s, argv)
	}
}

func (g *Guard) checkLargeRequest(s *session.Session, argv [][]byte) {
	limit := s.InputLimit()
	if slices.ContainsFunc(argv, func(arg []byte) bool { return len(arg) > limit }) {
		g.closeForInput(s) // one read brought both the excess and the end of the request
		return
	}
	if ClientMemory(g.Config) > 0 {
		s.Measure()
		g.EvictClients()
	}
}
