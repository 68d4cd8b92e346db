// Package turn says where and when a worker is: on which loop, at which frozen
// time, and for which session. All parts of a worker share one Turn.
//
// A turn is one call from the event loop into the worker: a tick, a cron or a
// posted function. A tick is the turn that runs the requests of all ready
// connections.
package turn

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
)

// Turn is the place and time of one worker. Only that worker uses it.
type Turn struct {
	Worker  int              // its index, or session.NoWorker
	Loop    *netio.Loop      // nil for a worker without a loop
	Tx      *keyspace.Txn    // the worker's way to the keys
	Now     int64            // when the turn began, in Unix milliseconds
	Ticking bool             // the turn is a tick
	Session *session.Session // whose requests the tick is running; nil between sessions
	Command *command.Ctx     // the running request, or the running command of its transaction
	Clock   Clock
	Instant int64 // see Micros; a transaction or script starts by clearing it
	// Next is the changes of the server's state that follow the beginning of the turn. Taking them so early means that
	// they precede every test of that state, at no cost to a command that does not wait.
	Next state.Events
	Preemption

	deferred []func()
}

// Begin starts a turn on loop l and freezes the time.
func (t *Turn) Begin(l *netio.Loop) {
	t.Loop = l
	t.SetNow(t.Clock.Millis())
}

// SetNow moves the frozen time to now, in Unix milliseconds.
func (t *Turn) SetNow(now int64) {
	t.Now = now
	t.Tx.SetNow(now)
}

// Micros returns the wall clock for a command, in Unix microseconds. Within a transaction
// or script it stands still once a command has asked.
func (t *Turn) Micros(c *command.Ctx) int64 {
	if !c.Nested() || t.Instant == 0 {
		t.Instant = t.Clock.Source.Wall()
	}
	return t.Instant
}

// Owns reports whether the worker may use the connection of s: it belongs to the worker's loop, is not
// moving to another, and the worker has not left that loop.
func (t *Turn) Owns(s *session.Session) bool {
	return s.Worker == t.Worker && s.Conn != nil && s.Conn.Loop() == t.Loop && !t.Detached
}

// Promise says that the reply to the running request of s acknowledges a write; see netio.Conn.Promise.
// It does nothing for a blocked client of another loop, which gets its promise there, with its reply.
func (t *Turn) Promise(s *session.Session) {
	switch {
	case t.Owns(s):
		s.Conn.Promise()
	case t.Detached && s == t.Session && !t.promised:
		t.promised, t.term = true, s.Conn.Lease().Term()
	}
}

// Attach continues the tick when a detached command is back on its loop.
func (t *Turn) Attach() {
	promised := t.promised
	t.Detached, t.Ticking, t.promised = false, true, false
	switch s := t.Session; {
	case !promised:
	case t.term == s.Conn.Lease().Term():
		s.Conn.Promise()
	default:
		s.Abort(netio.ErrRevoked)
	}
}

// Defer calls f at the end of the tick. That is a turn sooner than posting f to the
// worker's own loop.
func (t *Turn) Defer(f func()) {
	invariant.Assert(t.Ticking, "a function is deferred outside of a tick")
	t.deferred = append(t.deferred, f)
}

// EndTick ends a tick and calls the deferred functions. Their output leaves first, as
// in Valkey, because it goes to the clients that have waited longest.
func (t *Turn) EndTick() {
	t.Ticking = false
	if len(t.deferred) == 0 {
		return
	}
	t.Loop.SendFirst(func() {
		for _, f := range t.deferred {
			f()
		}
	})
	clear(t.deferred)
	t.deferred = t.deferred[:0]
}

// View is this worker's point of view, from which it describes sessions.
func (t *Turn) View() session.View {
	v := session.View{Worker: t.Worker, Now: t.Now, Running: t.Session, Argv: t.Command.Argv}
	if t.Detached {
		v.Worker = session.NoWorker
	}
	return v
}

// Clock derives the wall clock from the monotonic clock, which is cheaper to read.
type Clock struct {
	Source   clock.Clock
	LastRead int64 // the monotonic clock at the last call of Millis, in nanoseconds

	syncedWall int64 // microseconds
	syncedMono int64 // nanoseconds
}

// syncEvery is how often the real wall clock is read, in nanoseconds.
const syncEvery = 20e6

// Millis returns the wall clock in Unix milliseconds.
func (c *Clock) Millis() int64 {
	now := c.Source.Mono()
	c.LastRead = now
	if now-c.syncedMono >= syncEvery || now < c.syncedMono || c.syncedWall == 0 {
		c.syncedMono, c.syncedWall = now, c.Source.Wall()
	}
	return (c.syncedWall + (now-c.syncedMono)/1000) / 1000
}
