package session

import (
	"sigrun/internal/base/clock"
)

// Peer is a replica's connection to its primary. No loop serves it.
type Peer struct {
	Addr, LocalAddr string // ip:port
	Kill            func() // closes the connection; it never blocks and takes no lock
}

// OpenPrimary returns the session that applies the stream from p, in place of an earlier one.
// The caller has locked all partitions.
func (r *Registry) OpenPrimary(p Peer, now clock.UnixMilli) *Session {
	s := r.NewInternal()
	s.Set(Primary, true)
	s.Created, s.Active, s.localAddr = now, now, p.LocalAddr
	if r.NewID != nil {
		s.ID = r.NewID()
	}
	r.ClosePrimary()
	r.Counts.Clients.Add(1)
	r.primary, r.peer = s, p
	return s
}

// ClosePrimary removes the session that OpenPrimary created, if any. The caller has locked all partitions.
func (r *Registry) ClosePrimary() {
	if r.primary != nil {
		r.Counts.Clients.Add(-1)
	}
	r.primary, r.peer = nil, Peer{}
}

// Primary returns the session that applies the primary's stream, or nil if there is none or it is closing. The caller
// holds a worker lock, and needs all worker locks to use the session.
func (r *Registry) Primary() *Session {
	if r.primary == nil || r.primary.Is(Closing) {
		return nil
	}
	return r.primary
}

// Addr is the address of the other end, as CLIENT LIST shows it. It is empty for a session
// that replays the AOF.
func (s *Session) Addr() string {
	switch {
	case s.Conn != nil:
		return s.Conn.Socket().RemoteAddr()
	case s.Is(Primary):
		return s.registry.peer.Addr
	}
	return ""
}

// fd is the descriptor of the connection, or -1 if no loop serves it.
func (s *Session) fd() int64 {
	if s.Conn == nil {
		return -1
	}
	return int64(s.Conn.Socket().Fd())
}
