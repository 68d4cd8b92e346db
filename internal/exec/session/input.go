package session

import (
	"math"

	"sigrun/internal/config"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/thread"
)

// Input is how far a session has read the input of its connection.
type Input struct {
	Parser resp.Parser
	Parsed int // bytes at the front of Conn.In that became requests in this tick

	Debugger Debugger // takes all requests, unless it is nil

	// FailedClaim is the last large write for which a cache could not make room, as Session.Calls counts it.
	FailedClaim uint64
	// Age is how often its parked request has met a slow command.
	Age thread.Age
}

// unauthenticatedInput is the input limit of a client that has not logged in, in bytes.
const unauthenticatedInput = 1 << 20

// noLimit is a number of bytes that no input reaches, and to which lengths can still be added.
const noLimit = math.MaxInt / 4

// Limit returns what a configured limit on the size of requests, in bytes, means for s.
func (s *Session) Limit(configured int) int {
	if s.Is(Unlimited) {
		return noLimit
	}
	return configured
}

// InputLimit is the most input that s may have waiting, in bytes.
func (s *Session) InputLimit() int {
	limit := s.Limit(int(s.registry.Config.Int(config.ClientQueryBufferLimit)))
	if !s.LoggedIn() {
		limit = min(limit, unauthenticatedInput)
	}
	return limit
}

// Rewind makes the input from offset start on unparsed again, if it was parsed.
func (s *Session) Rewind(start int) {
	if s.Input.Parsed <= start {
		return
	}
	s.Input.Parsed = start
	s.Input.Parser.Reset()
	s.Conn.Want(0)
	s.Conn.Expect(0, 0)
}

// DiscardParsed drops the input that ran in this tick.
func (s *Session) DiscardParsed() {
	s.Conn.Discard(s.Input.Parsed)
	s.Usage.NetIn += uint64(s.Input.Parsed)
	s.Usage.Unread = len(s.Conn.In)
	s.Input.Parsed = 0
}

// Hold stops running the input of s until Release. It runs on the loop of s.
func (s *Session) Hold() {
	s.Set(Held, true)
	if !s.Is(Detached) {
		s.Conn.Pause(s.InputLimit())
	}
}

// Park holds s with the request that begins at offset start of its input. That request runs after
// Release even if the client has left by then, as it would have without the wait.
func (s *Session) Park(start int) {
	s.Rewind(start)
	s.Set(Held|Parked, true)
	s.Conn.Suspend()
}

// Release lets a held session continue. now, in Unix milliseconds, becomes the time
// of its last activity, because a client that has to wait is not idle.
func (s *Session) Release(now int64) {
	s.Set(Held, false)
	s.Active = now
	if !s.Is(Closing) {
		s.Conn.Resume()
	}
}
