package session

import (
	"sync"
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/config"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/telemetry/stats"
)

// Registry is all sessions of a server, and what they share.
type Registry struct {
	Config   *config.Store
	Users    *acl.Users
	Accounts *quota.Accounts
	Host     *stats.Host
	Hub      *pubsub.Hub
	Tracking *tracking.Table
	ByLoop   []LoopSessions // indexed by Session.Worker
	Counts   Counts
	Waits    waits.Registry
	NewID    func() uint64 // returns an ID that no connection has; may be nil

	// mu guards byID and newcomers. Changing LoopSessions.All needs both mu and that loop's worker lock, so a reader
	// needs only one of them.
	mu        sync.Mutex
	byID      map[uint64]*Session
	newcomers newcomers

	primary *Session // the session that applies the primary's stream, or nil
	peer    Peer
}

// Counts are the numbers that INFO reports about clients.
type Counts struct {
	Accepted atomic.Int64 // connections since the start
	Clients  atomic.Int64 // connections that are open now
	Replicas atomic.Int64 // open connections from replicas
	Rejected atomic.Int64 // connections refused by maxclients, user-maxclients or protected mode
	OutLimit atomic.Int64 // clients closed for reaching the output buffer limit
	InLimit  atomic.Int64 // clients closed for reaching the query buffer limit

	Priority         atomic.Int64 // those of Clients that are from priority-subnets
	PriorityRejected atomic.Int64 // those of Rejected that were
}

// Reset clears the counts that CONFIG RESETSTAT clears.
func (c *Counts) Reset() {
	for _, n := range []*atomic.Int64{&c.Accepted, &c.Rejected, &c.PriorityRejected, &c.OutLimit, &c.InLimit} {
		n.Store(0)
	}
}

// Open creates the session of a new connection on a worker.
func (r *Registry) Open(c *netio.Conn, worker int, now clock.UnixMilli) *Session {
	s := &Session{Conn: c, ID: c.ID, Worker: worker, Created: now, Active: now, registry: r}
	s.localAddr = c.Socket().LocalAddr()
	c.User = s
	switch origin := c.Socket().Origin(); {
	case origin == nil:
	case origin.Trusted:
		s.Set(Shard|NoEvict|Unlimited, true)
	default:
		s.Set(Relayed, true)
		s.Set(Forwarded, origin.Login != "")
	}
	if s.Is(Shard) {
		s.LogIn(r.Users.Superuser())
	} else {
		s.LogOut()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byID == nil {
		r.byID = map[uint64]*Session{}
	}
	r.byID[s.ID] = s
	s.loopSessions().add(s)
	return s
}

// NewInternal returns a session that has all permissions and no connection. It is not listed in ByLoop.
func (r *Registry) NewInternal() *Session {
	s := &Session{Worker: NoWorker, user: r.Users.Default(), registry: r}
	s.Set(Authenticated|Internal, true)
	return s
}

// NoWorker is the index of every worker that has no loop.
const NoWorker = -1

// Move hands s to another worker. The caller holds all worker locks.
func (r *Registry) Move(s *Session, worker int) {
	if s.Account.Lane != nil {
		s.Account.Lane = s.Account.Lane.On(worker)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.loopSessions().remove(s)
	s.Worker = worker
	s.loopSessions().add(s)
}

// Remove forgets a session whose connection is gone. It runs on the loop of s.
func (r *Registry) Remove(s *Session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byID, s.ID)
	s.loopSessions().remove(s)
}

// Find returns the session of the connection with that ID, or nil if there is none or it is closing. Any goroutine may
// call it.
func (r *Registry) Find(id uint64) *Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.byID[id]; s != nil && !s.Is(Closing) {
		return s
	}
	return nil
}

// Snapshot returns all sessions, grouped by loop. Any goroutine may call it, and owns the slice.
func (r *Registry) Snapshot() []*Session {
	// Allocating may mean helping the garbage collector, so it comes before the lock.
	all := make([]*Session, 0, r.Counts.Clients.Load())
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.ByLoop {
		all = append(all, r.ByLoop[i].All...)
	}
	return all
}

// Each calls f for each session that is not closing. The caller holds all worker locks.
func (r *Registry) Each(f func(s *Session)) {
	for i := range r.ByLoop {
		for _, s := range r.ByLoop[i].All {
			if !s.Is(Closing) {
				f(s)
			}
		}
	}
}

// LoopSessions is the sessions of one event loop.
type LoopSessions struct {
	All []*Session // in no particular order

	// This loop's contributions to Registry.Sums.
	thisRound, lastRound Peaks
	// watching counts the clients that watch keys. A session that moves stays counted on the loop where it called
	// WATCH.
	watching atomic.Int64
}

func (s *Session) loopSessions() *LoopSessions { return &s.registry.ByLoop[s.Worker] }

func (r *LoopSessions) add(s *Session) {
	s.slot = len(r.All)
	r.All = append(r.All, s)
}

func (r *LoopSessions) remove(s *Session) {
	invariant.Assert(r.All[s.slot] == s, "a session is missing from the list of its loop")
	last := len(r.All) - 1
	moved := r.All[last]
	r.All[s.slot], moved.slot = moved, s.slot
	r.All[last] = nil
	r.All = r.All[:last]
	if last == 0 { // a loop without sessions has no cron to age out its peaks
		r.thisRound, r.lastRound = Peaks{}, Peaks{}
	}
}
