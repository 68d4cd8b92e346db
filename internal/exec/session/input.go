package session

import (
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/resp"
)

// Input is how far a session has read the input of its connection.
type Input struct {
	Parser resp.Parser
	Parsed int // bytes at the front of Conn.In that became requests in this tick

	Skipper  *resp.Skipper // if not nil, takes the place of Parser until a request that is too large has passed
	Debugger Debugger      // if not nil, receives all of the session's requests
}

// unauthenticatedInput is the input limit of a client that has not logged in, in bytes.
const unauthenticatedInput = 1 << 20

// noLimit is an input limit, in bytes, that is never reached. It is small enough that adding lengths to it cannot
// overflow.
const noLimit = math.MaxInt / 4

// Limit returns the configured request size limit, in bytes, or noLimit if s is exempt from such limits.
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

// DiscardParsed drops the input that ran in this tick, and books the tick's work.
func (s *Session) DiscardParsed() {
	s.Conn.Discard(s.Input.Parsed)
	s.Usage.NetIn += uint64(s.Input.Parsed)
	s.Usage.Unread = len(s.Conn.In)
	s.Input.Parsed = 0
	s.Book()
}

// Hold implements waits.Client. It stops running the session's input while r waits.
func (s *Session) Hold(r *waits.Request) {
	invariant.Assert(!s.Is(Held), "W1: a session waits twice")
	invariant.Assert(s.Wait == nil || s.Wait.HasEnded(), "W4: a wait is replaced before it has ended")
	s.Wait = r
	s.Set(Held, true)
	s.Set(Retrying, r.StartsAgain())
	if !s.Is(Detached) {
		s.pauseInput()
	}
}

func (s *Session) pauseInput() {
	switch {
	case s.Wait.Reason.Parked:
		s.Conn.Suspend() // the request runs even if the client leaves meanwhile
	case s.Wait.Reason == command.ForOutput:
		s.Conn.Throttle(s.InputLimit())
	default:
		s.Conn.Pause(s.InputLimit())
	}
}

// OutputMoved is called when the connection has tried to send a backlog. A request that waits for that tries again.
func (s *Session) OutputMoved() {
	if s.Is(Held) && s.Wait.Reason == command.ForOutput {
		s.Wait.Wake()
	}
}

// Release implements waits.Client.
func (s *Session) Release(now clock.UnixMilli) (continues bool) {
	invariant.Assert(s.Is(Held) && !s.Wait.Waiting(), "W1: a session is released twice, or during its wait")
	s.Set(Held, false)
	s.Active = now // a client that has had to wait was not idle
	if s.Is(Closing) {
		return false
	}
	s.Conn.Resume()
	return true
}

// Post implements waits.Client.
func (s *Session) Post(w waits.Wakeup) { s.Conn.Post(w) }
