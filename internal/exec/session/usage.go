package session

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/memory"
)

// Usage is what a connection holds and has transferred, in bytes.
type Usage struct {
	Unread  int // input that waits to be parsed
	Unsent  int // output that waits to be sent
	Memory  int // everything, including buffers and the transaction
	Buffers int // what an idle connection would not hold, here or in the kernel; for a replica without the feed
	Untaken int // output in the socket or the Link, while that is a part of Buffers
	shared  int // the part of Memory that other connections may hold too; used_memory does not count it
	NetIn   uint64
	NetOut  uint64

	// Stuck says that the connection has Buffers, and has neither sent nor received a byte for memory.GracePeriod.
	// The time in which a client has taken all its replies, and the server makes it wait for memory or for its
	// rate, does not count.
	Stuck   bool
	moved   uint64     // the bytes that had been sent and received at movedAt
	movedAt clock.Mono // when Measure last saw moved change, or the client held back
}

// Shared returns the bytes of unsent output that refer to a stored string or a message, instead of being a copy.
func (u *Usage) Shared() int { return u.shared }

// Backlog describes output that the client has not taken yet.
type Backlog struct {
	Present       bool
	OverSoftSince clock.UnixMilli // 0 while the output is below the soft limit
}

// sessionBytes is the approximate memory of a session, excluding its connection.
const sessionBytes = 512

// idleSessionBytes is the most that a session takes with just its name and a few subscriptions.
const idleSessionBytes = 4 << 10

// Measure brings s.Usage up to date. It runs on the loop of s.
func (s *Session) Measure() {
	c := s.Conn
	s.Usage.Unread = c.InputBytes()
	if n := len(c.In); n > 0 {
		s.Usage.Unread = n - s.Input.Parsed
	}
	s.Usage.Unread = max(s.Usage.Unread-s.Input.Parser.Scanned(), 0)
	s.Usage.Unsent = c.Pending()
	own, shared := c.Memory()
	if s.Is(Closing) { // its memory is about to be freed, unless it waits for the client to read its last replies
		if c.Closing() && !c.Closed() {
			s.measureBuffers(own+shared, shared)
		}
		return
	}
	s.loopSessions().thisRound.raise(Peaks{s.Usage.Unread, s.unsent()})
	if s.Is(Replica) {
		// A replica's output is part of the feed.
		own, shared = 0, own+shared
	}
	n := sessionBytes + own + shared + len(s.Name)
	n += len(s.Library.Name) + len(s.Library.Version) + len(s.Library.Recognized)
	n += max(len(c.In)-c.InputBytes(), 0) // input that the connection will keep after this turn
	n += s.Multi.memory() + s.Push.memory()
	if s.Wait != nil && s.Wait.Saved != nil {
		n += s.Wait.Saved.Memory()
	}
	s.setMemory(n, shared)
	s.measureBuffers(n, shared)
}

// measureBuffers sets Usage.Buffers and Usage.Stuck, for a session of that size.
func (s *Session) measureBuffers(size, shared int) {
	u := &s.Usage
	u.Buffers, u.Untaken = 0, 0
	inKernel, undelivered := s.Conn.KernelBuffers()
	bytes, excused := size-s.Conn.IdleMemory()+inKernel, shared // a stored value or a message exists anyway
	untaken := undelivered
	if s.Is(Replica) && s.Link != nil { // the rest is a part of the feed
		inLink := s.Link.Buffers()
		bytes, excused, untaken = inKernel+u.Unsent+inLink, 0, undelivered+inLink
	}
	if bytes <= idleSessionBytes {
		return
	}
	now := clock.Real.Mono()
	moved := u.NetIn + uint64(u.Unread) + u.NetOut - uint64(u.Unsent+undelivered)
	heldBack := s.Is(Held) && (s.Wait.Reason == command.ForMemory || s.Wait.Reason == command.ForRate) &&
		u.Unsent+undelivered == 0
	if moved != u.moved || heldBack {
		u.moved, u.movedAt = moved, now
	}
	u.Stuck = now.Sub(u.movedAt) >= memory.GracePeriod
	u.Buffers, u.Untaken = bytes, untaken
	if !u.Stuck {
		u.Buffers -= excused
	}
}

// unsent is Usage.Unsent, plus the part of the feed that a replica has yet to get.
func (s *Session) unsent() int {
	if s.Link == nil {
		return s.Usage.Unsent
	}
	return s.Usage.Unsent + s.Link.Unsent()
}

// setMemory records the memory use of s, in bytes, and updates the totals over all clients.
func (s *Session) setMemory(memory, shared int) {
	h := s.registry.Host
	h.Clients.Add(int64(memory - s.Usage.Memory))
	h.Shared.Add(int64(shared - s.Usage.shared))
	s.Usage.Memory, s.Usage.shared, s.Usage.Buffers, s.Usage.Untaken = memory, shared, 0, 0
}
