// Package limits decides which clients the server keeps. It turns away connections
// beyond maxclients or in protected mode. It closes clients that have too much
// input or output waiting, take too much memory together, idle for too long, or
// speak HTTP.
package limits

import (
	"errors"
	"slices"

	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/sys/logs"
)

// Guard enforces the limits on the sessions of one worker.
type Guard struct {
	Turn     *turn.Turn
	Sessions *session.Registry
	Config   *config.Store
	Logf     func(level logs.Level, format string, args ...any)

	patrolSlot int   // index in the roster of the session that Patrol checked last
	patrolTime int64 // Unix milliseconds
}

// Reasons why the server closes a connection.
var (
	errOutputLimit = errors.New("output buffer limit reached")
	errQueryLimit  = errors.New("query buffer limit reached")
	errIdle        = errors.New("idle for too long")
	errEvicted     = errors.New("evicted because of the memory that it took")
)

// Patrol measures some of the worker's sessions and closes those that are idle or stay
// over their soft limit. Called from every cron, it reaches each session once a second.
func (g *Guard) Patrol() {
	loopSessions := &g.Sessions.ByLoop[g.Turn.Worker]
	n := len(loopSessions.All)
	elapsed := min(max(g.Turn.Now-g.patrolTime, 0), 1000)
	g.patrolTime = g.Turn.Now
	for range min(n, max(n*int(elapsed)/1000, 10)) {
		g.patrolSlot = (g.patrolSlot + 1) % len(loopSessions.All)
		if g.patrolSlot == 0 {
			loopSessions.BeginRound()
		}
		g.inspect(loopSessions.All[g.patrolSlot])
	}
	g.EvictClients()
}

// neverIdle are the states in which the setting timeout does not apply.
const neverIdle = session.Shard | session.Held | session.Detached | session.Closing | session.Subscribed |
	session.Monitoring | session.Replica

func (g *Guard) inspect(s *session.Session) {
	if s.Is(session.Closing) || !g.Turn.Owns(s) {
		return
	}
	if s.Backlog.Present {
		g.checkBacklog(s)
	}
	before := s.Usage
	s.Measure()
	if s.Usage.Unread != before.Unread || s.Usage.Unsent != before.Unsent {
		s.Active = g.Turn.Now // a large request or reply is making progress
	}
	timeout := g.Config.Int(config.Timeout) * 1000
	if timeout > 0 && g.Turn.Now-s.Active > timeout && !s.Is(neverIdle) {
		g.Logf(logs.Verbose, "Closing idle client")
		s.Abort(errIdle)
	}
}

// minMemoryLimit is the lowest effective value of maxmemory-clients, in bytes.
const minMemoryLimit = 128 << 10

// ClientMemory is the most that all clients together may take, in bytes; 0 for no limit.
func ClientMemory(cfg *config.Store) int64 {
	n := cfg.Int(config.MaxMemoryClients)
	if n < 0 { // a percentage
		n = int64(float64(cfg.Uint(config.MaxMemory)) * float64(-n) / 100)
	}
	if n <= 0 {
		return 0
	}
	return max(n, minMemoryLimit)
}

// EvictClients closes the largest clients of all loops until the rest fit into
// maxmemory-clients. The worker has no partition locked.
func (g *Guard) EvictClients() {
	host, limit := g.Sessions.Host, ClientMemory(g.Config)
	if limit == 0 || host.Clients.Load() <= limit {
		return
	}
	g.Turn.Tx.Locks.Observe()
	defer g.Turn.Tx.Unlock()
	all := g.Sessions.Snapshot() // including those that close once their output is sent
	slices.SortFunc(all, func(a, b *session.Session) int { return b.Usage.Memory - a.Usage.Memory })
	for _, s := range all {
		if host.Clients.Load() <= limit {
			return
		}
		if !s.Is(session.NoEvict|session.Replica) && s.Usage.Memory > 0 {
			host.Cycle.EvictedClients.Add(1)
			g.Logf(logs.Notice, "Evicting client: %s", g.Turn.View().ForLog(s))
			s.Kill(errEvicted)
		}
	}
}
