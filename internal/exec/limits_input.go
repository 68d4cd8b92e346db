package exec

import (
	"slices"

	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

// largeInput is the input size, in bytes, above which a session's memory is measured immediately instead of at the next
// cron.
const largeInput = 64 << 10

// awaitInput handles a session whose next request is incomplete. It closes s if the
// argument that is arriving and the queued transaction exceed the query buffer limit. As in
// Valkey, the request's earlier arguments do not count. Otherwise it tells the connection
// how much input to collect.
func (cl *clientLimits) awaitInput(s *session.Session) {
	unread := len(s.Conn.In) - s.Input.Parsed
	_, queued := s.Multi.Queued()
	if unread-s.Input.Parser.Scanned()+queued > s.InputLimit() {
		cl.closeForInput(s)
		return
	}
	if unread+queued > largeInput {
		s.Measure()
		cl.evictClients()
	}
	if !s.Is(session.Closing) && !cl.hasRoom(s, unread) {
		// The rest of the request may be on its way, so an error reply alone would not do.
		cl.logShortage(s, "its request does not fit")
		s.Abort(errEvicted)
	}
	if !s.Is(session.Closing) {
		s.Conn.Want(cl.nextCheck(s, unread))
		s.Conn.Expect(s.Input.Parser.Value())
	}
}

func (cl *clientLimits) closeForInput(s *session.Session) {
	cl.w.engine.Sessions.Counts.InLimit.Add(1)
	cl.w.engine.ClientLog.Logf(logs.Warning, "Closing client that reached max query buffer length: %s",
		cl.w.turn.view().ForLog(s))
	s.Abort(errQueryLimit)
}

// hasRoom reports whether s may complete the request of which unread bytes have arrived.
func (cl *clientLimits) hasRoom(s *session.Session, unread int) bool {
	return unread <= smallReply && s.LoggedIn() || cl.w.engine.Limiter.FitsRequest(s.Input.Parser.Want(), unread)
}

// nextCheck is how many bytes of input s should have when it is parsed again. That may
// be less than its request needs, so that a client that sends too much is stopped early.
func (cl *clientLimits) nextCheck(s *session.Session, unread int) int {
	want := s.Input.Parser.Want()
	if want <= largeInput {
		return want
	}
	if scanned, limit := s.Input.Parser.Scanned(), s.InputLimit(); want-scanned > limit {
		want = scanned + limit + 1
	}
	if MaxClientMemory(cl.w.engine.Config) > 0 {
		want = min(want, unread+largeInput)
	}
	if step := cl.w.engine.Limiter.Step(); step > 0 {
		want = min(want, unread+int(step))
	}
	return want
}

// checkLargeRequest enforces the query buffer limit and maxmemory-clients before a request runs. It may close s or
// other clients.
func (cl *clientLimits) checkLargeRequest(s *session.Session, argv [][]byte) {
	limit := s.InputLimit()
	if slices.ContainsFunc(argv, func(arg []byte) bool { return len(arg) > limit }) {
		cl.closeForInput(s) // awaitInput misses a request that exceeds the limit in its last read
		return
	}
	if MaxClientMemory(cl.w.engine.Config) > 0 {
		s.Measure()
		cl.evictClients()
	}
}
