package session

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/telemetry/stats"
)

// Registry is all sessions of a server, and what they share.
type Registry struct {
	Config   *config.Store
	Users    *acl.Users
	Host     *stats.Host
	Hub      *pubsub.Hub
	Tracking *tracking.Table
	Rosters  []Roster // by worker
	Counts   Counts
	NewID    func() uint64 // returns an ID that no connection has; may be nil
	// LastHTTPWarning is when any worker last logged an HTTP request, in Unix microseconds.
	LastHTTPWarning atomic.Int64

	primary *Session // see OpenPrimary
	peer    Peer
}

// Counts are the numbers that INFO reports about clients.
type Counts struct {
	Accepted atomic.Int64 // connections since the start
	Clients  atomic.Int64 // open now
	Replicas atomic.Int64 // those of them with the flag Replica
	Rejected atomic.Int64 // turned away by maxclients or protected mode
	OutLimit atomic.Int64 // closed because of their output buffers
	InLimit  atomic.Int64 // closed because of their query buffers
	Blocked  atomic.Int64 // waiting in a blocking command
	Timeouts atomic.Int64 // blocked with a timeout
	Polled   atomic.Int64 // blocked for something other than keys
}

// Reset clears the counts that CONFIG RESETSTAT clears.
func (c *Counts) Reset() {
	for _, n := range []*atomic.Int64{&c.Accepted, &c.Rejected, &c.OutLimit, &c.InLimit} {
		n.Store(0)
	}
}

// Open creates the session of a new connection on a worker. now is in Unix milliseconds.
func (r *Registry) Open(c *netio.Conn, worker int, now int64) *Session {
	s := &Session{Conn: c, ID: c.ID, Worker: worker, Created: now, Active: now, registry: r}
	s.localAddr = c.Socket().LocalAddr()
	c.User = s
	s.LogOut()
	r.Rosters[worker].add(s)
	return s
}

// NewInternal returns a session without a connection that may do everything. It is
// on no roster.
func (r *Registry) NewInternal() *Session {
	s := &Session{Worker: NoWorker, user: r.Users.Default(), registry: r}
	s.Set(Authenticated|Internal, true)
	return s
}

// NoWorker is the index of every worker that has no loop.
const NoWorker = -1

// Move hands s to another worker. The caller has locked all shards.
func (r *Registry) Move(s *Session, worker int) {
	postponed := r.Rosters[s.Worker].remove(s)
	s.Worker = worker
	to := &r.Rosters[worker]
	to.add(s)
	if postponed {
		to.Postponed = append(to.Postponed, s)
	}
}

// Remove forgets a session whose connection is gone. It runs on the loop of s.
func (r *Registry) Remove(s *Session) { r.Rosters[s.Worker].remove(s) }

// Each calls f for each session that is not closing. The caller has locked all shards.
func (r *Registry) Each(f func(s *Session)) {
	for i := range r.Rosters {
		for _, s := range r.Rosters[i].All {
			if !s.Is(Closing) {
				f(s)
			}
		}
	}
}

// Postponed is the number of sessions that wait for the end of a pause. The caller has
// locked all shards.
func (r *Registry) Postponed() (n int64) {
	for i := range r.Rosters {
		n += int64(len(r.Rosters[i].Postponed))
	}
	return n
}

// Roster is the sessions of one worker.
type Roster struct {
	All       []*Session // in no particular order
	Postponed []*Session // those that wait for the end of a pause, oldest first
}

// Postpone holds s with the request that begins at offset start of its input.
func (r *Roster) Postpone(s *Session, start int) {
	s.Rewind(start)
	s.Hold()
	r.Postponed = append(r.Postponed, s)
}

// Resume lets the postponed sessions try again. It runs on loop l, at the time now in
// Unix milliseconds.
func (r *Roster) Resume(l *netio.Loop, now int64) {
	r.Postponed = slices.DeleteFunc(r.Postponed, func(s *Session) bool {
		if s.Conn.Loop() != l {
			return false // it is moving, and its new loop will resume it
		}
		s.Release(now)
		return true
	})
}

func (r *Roster) add(s *Session) {
	s.slot = len(r.All)
	r.All = append(r.All, s)
}

func (r *Roster) remove(s *Session) (postponed bool) {
	last := len(r.All) - 1
	moved := r.All[last]
	r.All[s.slot], moved.slot = moved, s.slot
	r.All[last] = nil
	r.All = r.All[:last]
	i := slices.Index(r.Postponed, s)
	if i >= 0 {
		r.Postponed = slices.Delete(r.Postponed, i, i+1)
	}
	return i >= 0
}
