package exec

import (
	"cmp"
	"errors"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/logs"
)

// This file decides which clients the server keeps. It turns away connections
// beyond maxclients or in protected mode. It closes clients that have too much
// input or output waiting, take too much memory together, idle for too long, or
// speak HTTP.

// clientLimits enforces the limits on the sessions of one worker.
type clientLimits struct {
	w *worker

	cronIndex int // index in LoopSessions.All of the last session checked
	lastCron  clock.UnixMilli
	lull      lull
}

// lull is a time in which a loop has had no traffic, and the cron has found nothing in its sessions to look after.
type lull struct {
	since     loopState
	inspected int             // sessions
	oldest    clock.UnixMilli // the earliest Session.Active among those that can time out, or 0
}

// loopState changes whenever a loop sends or receives anything, or gains a session.
type loopState struct {
	in, out  uint64
	sessions int
}

// follow ends the lull if anything has happened on l.
func (cl *clientLimits) follow(l *netio.Loop) {
	now := loopState{sessions: len(cl.w.loopSessions().All)}
	now.in, now.out = l.Traffic()
	if now != cl.lull.since || cl.w.engine.Limiter.Short() {
		cl.lull = lull{since: now}
	}
}

// settled reports whether inspecting the sessions again would change nothing. That takes two rounds, after which the
// peaks of the buffers are forgotten.
func (cl *clientLimits) settled() bool {
	return cl.lull.inspected >= 2*len(cl.w.loopSessions().All) && !cl.timedOut(cl.lull.oldest)
}

// timedOut reports whether a session that was last active at that time has been idle for too long. 0 is no time.
func (cl *clientLimits) timedOut(active clock.UnixMilli) bool {
	timeout := cl.w.engine.Config.Int(config.Timeout) * 1000
	return timeout > 0 && active != 0 && cl.w.turn.now.MillisSince(active) > timeout
}

// Reasons why the server closes a connection.
var (
	errOutputLimit = errors.New("output buffer limit reached")
	errQueryLimit  = errors.New("query buffer limit reached")
	errIdle        = errors.New("idle for too long")
	errEvicted     = errors.New("evicted because of the memory that it took")
)

// cron measures some of the worker's sessions and closes those that are idle or stay
// over their soft limit. Called from every cron, it reaches each session once a second, until they
// have settled.
func (cl *clientLimits) cron() {
	loopSessions := cl.w.loopSessions()
	n := len(loopSessions.All)
	elapsed := min(max(cl.w.turn.now.MillisSince(cl.lastCron), 0), 1000)
	cl.lastCron = cl.w.turn.now
	if cl.settled() {
		elapsed = 0
	}
	for range min(n, max(n*int(elapsed)/1000, 10)) {
		cl.cronIndex = (cl.cronIndex + 1) % len(loopSessions.All)
		if cl.cronIndex == 0 {
			loopSessions.BeginRound()
		}
		cl.inspect(loopSessions.All[cl.cronIndex])
	}
	cl.evictClients()
}

// neverIdle are the session states that are exempt from the idle timeout.
const neverIdle = session.Shard | session.Held | session.Detached | session.Closing | session.Subscribed |
	session.Monitoring | session.Replica

func (cl *clientLimits) inspect(s *session.Session) {
	if s.Is(session.Closing) || !cl.w.turn.owns(s) {
		cl.lull.inspected = 0
		return
	}
	if s.Backlog.Present {
		cl.checkBacklog(s)
	}
	s.Book() // the messages that s has been sent
	before := s.Usage
	s.Measure()
	if s.Usage.Unread != before.Unread || s.Usage.Unsent != before.Unsent {
		s.Active = cl.w.turn.now // a large request or reply is making progress
	}
	cl.lull.inspected++
	if s.Usage != before || s.Usage.Buffers > 0 || s.Usage.Unsent > 0 || s.Is(session.Replica) {
		cl.lull.inspected = 0
	}
	if s.Is(neverIdle) {
		return
	}
	cl.lull.oldest = min(cmp.Or(cl.lull.oldest, s.Active), s.Active)
	if cl.timedOut(s.Active) {
		cl.w.engine.ClientLog.Logf(logs.Verbose, "Closing idle client")
		s.Abort(errIdle)
	}
}

// minMemoryLimit is the lowest effective value of maxmemory-clients, in bytes.
const minMemoryLimit = 128 << 10

// MaxClientMemory is the most that all clients together may take, in bytes; 0 for no limit.
func MaxClientMemory(cfg *config.Store) int64 {
	n := cfg.Int(config.MaxMemoryClients)
	if n < 0 { // a percentage
		n = int64(float64(cfg.Uint(config.MaxMemory)) * float64(-n) / 100)
	}
	if n <= 0 {
		return 0
	}
	return max(n, minMemoryLimit)
}

// evictClients closes the largest clients of all loops until the rest fit into
// maxmemory-clients. The worker has no partition locked.
func (cl *clientLimits) evictClients() {
	host, limit := cl.w.engine.Sessions.Host, MaxClientMemory(cl.w.engine.Config)
	if limit == 0 || host.Clients.Load() <= limit {
		return
	}
	cl.w.tx.Locks.Observe()
	defer cl.w.tx.Unlock()
	all := cl.w.engine.Sessions.Snapshot() // includes closing sessions with unsent output
	slices.SortFunc(all, func(a, b *session.Session) int { return b.Usage.Memory - a.Usage.Memory })
	for _, s := range all {
		if host.Clients.Load() <= limit {
			return
		}
		if !s.Is(session.NoEvict|session.Replica) && s.Usage.Memory > 0 {
			host.Cycle.EvictedClients.Add(1)
			cl.w.engine.ClientLog.Logf(logs.Notice, "Evicting client: %s", cl.w.turn.view().ForLog(s))
			s.Kill(errEvicted)
		}
	}
}
