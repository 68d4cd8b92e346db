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

// Attach ends the state Detached. Until then Quit, Abort and Hold only take note, because their caller may
// not own the loop. It runs on the loop of s.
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

// Kill is Abort for any loop that holds all worker locks. why may be nil.
func (s *Session) Kill(why error) {
	if s.Is(Primary) {
		s.Set(Closing, true)
		s.registry.peer.Kill()
		return
	}
	if s.Wait != nil {
		s.Wait.Stop() // or it could pop an element that nobody receives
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
