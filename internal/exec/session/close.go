package session

// Quit closes the session once its replies are sent, including that of the running
// command. It runs on the loop of s.
func (s *Session) Quit() {
	s.flags |= Closing
	s.Conn.CloseAfterFlush()
}

// Abort closes the session and drops its output. It runs on the loop of s.
func (s *Session) Abort(why error) {
	s.flags |= Closing
	s.setMemory(0, 0)
	s.Conn.Close(why)
}

// Kill is Abort for any loop that has locked all shards. why may be nil.
func (s *Session) Kill(why error) {
	if s.Is(Primary) {
		s.flags |= Closing
		s.registry.peer.Kill()
		return
	}
	if s.Blocked() {
		s.Wait.Cancel() // or it could pop an element that nobody receives
	}
	s.Detach()
	s.Conn.Post(func() { s.Conn.Close(why) })
}

// Detach marks s as closing. It receives no more messages, and its memory no longer
// counts. Clients that redirect invalidations to s will learn that it is gone.
func (s *Session) Detach() {
	s.flags |= Closing
	s.StopListening()
	s.StopTracking()
	if s.Push.Target != nil {
		s.Push.Target.Gone.Store(true)
	}
	s.setMemory(0, 0)
}
