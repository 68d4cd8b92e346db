package session

import "errors"

// Quit closes the session once its replies are sent, including that of the running
// command. It runs on the loop of s.
func (s *Session) Quit() {
	s.Set(Closing, true)
	if !s.Is(Detached) {
		s.Conn.CloseAfterFlush()
	}
}

// Abort closes the session and drops its output. It runs on the loop of s.
func (s *Session) Abort(why error) {
	s.Set(Closing, true)
	s.setMemory(0, 0)
	if s.Is(Detached) {
		s.Set(Aborted, true)
		return
	}
	s.Conn.Close(why)
}

var errAborted = errors.New("closed by the server")

// Attach clears the Detached flag, and carries out any Quit, Abort or Hold that was called meanwhile. On a detached
// session those calls leave the connection alone, because their caller may not own the loop. Attach runs on the loop of
// s.
func (s *Session) Attach() {
	s.Set(Detached, false)
	switch {
	case s.Is(Aborted):
		s.Abort(errAborted)
	case s.Is(Closing):
		s.Quit()
	case s.Is(Held):
		s.pauseInput()
	}
}

// Kill closes s and drops its output. Unlike Abort, it may be called from any loop, but the caller must hold all worker
// locks. why may be nil.
func (s *Session) Kill(why error) {
	if s.Is(Primary) {
		s.Set(Closing, true)
		s.registry.peer.Kill()
		return
	}
	if s.Wait != nil {
		s.Wait.Stop() // or the blocked command could pop an element that nobody receives
	}
	s.Drop()
	if s.Is(Detached) {
		s.Abort(why)
	}
	s.Conn.Post(func() { s.Conn.Close(why) })
}

// Drop marks s as closing. It receives no more messages, and its memory no longer
// counts. Clients that redirect invalidations to s will learn that it is gone.
func (s *Session) Drop() {
	s.Set(Closing, true)
	s.StopListening()
	s.StopTracking()
	if s.Push.Target != nil {
		s.Push.Target.Gone.Store(true)
	}
	s.setMemory(0, 0)
}
