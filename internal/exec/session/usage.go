package session

import (
	"sigrun/internal/base/clock"
)

// Usage is what a connection holds and has transferred, in bytes.
type Usage struct {
	Unread int // input that waits to be parsed
	Unsent int // output that waits to be sent
	Memory int // everything, including buffers and the transaction
	shared int // the part of Memory that other connections may hold too; maxmemory does not count it
	NetIn  uint64
	NetOut uint64
}

// Backlog describes output that the client has not taken yet.
type Backlog struct {
	Present       bool
	OverSoftSince clock.UnixMilli // 0 while the output is below the soft limit
}

// sessionBytes is about what a session takes without its connection.
const sessionBytes = 512

// Measure brings s.Usage up to date. It runs on the loop of s.
func (s *Session) Measure() {
	c := s.Conn
	s.Usage.Unread = c.InputBytes()
	if n := len(c.In); n > 0 {
		s.Usage.Unread = n - s.Input.Parsed
	}
	s.Usage.Unread = max(s.Usage.Unread-s.Input.Parser.Scanned(), 0)
	s.Usage.Unsent = c.Pending()
	if s.Is(Closing) {
		return // its memory is about to be free
	}
	s.loopSessions().thisRound.raise(Peaks{s.Usage.Unread, s.unsent()})
	own, shared := c.Memory()
	if s.Is(Replica) {
		// Its output is a part of the feed. To evict keys for that would only add to it.
		own, shared = 0, own+shared
	}
	n := sessionBytes + own + shared + len(s.Name)
	n += len(s.Library.Name) + len(s.Library.Version) + len(s.Library.Recognized)
	n += max(len(c.In)-c.InputBytes(), 0) // the connection keeps this when the turn ends
	n += s.Multi.memory() + s.Push.memory()
	if s.Wait != nil && s.Wait.Saved != nil {
		n += s.Wait.Saved.Memory()
	}
	s.setMemory(n, shared)
}

// unsent is Usage.Unsent, plus the part of the feed that a replica has yet to get.
func (s *Session) unsent() int {
	if s.Link == nil {
		return s.Usage.Unsent
	}
	return s.Usage.Unsent + s.Link.Unsent()
}

// setMemory updates what s takes, and the sum over all clients.
func (s *Session) setMemory(memory, shared int) {
	h := s.registry.Host
	h.Clients.Add(int64(memory - s.Usage.Memory))
	h.Shared.Add(int64(shared - s.Usage.shared))
	s.Usage.Memory, s.Usage.shared = memory, shared
}
