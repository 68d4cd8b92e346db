package exec

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
)

// This file says where and when a worker is: on which loop, at which frozen
// time, and for which session. All parts of a worker share one turn.
//
// A turn is one call from the event loop into the worker: a tick, a cron or a
// posted function. A tick is the turn that runs the requests of all ready
// connections.

// turn is the place and time of one worker. Only that worker uses it.
type turn struct {
	LoopIndex int              // its index, or session.NoWorker
	Loop      *netio.Loop      // nil for a worker without a loop
	Tx        *keyspace.Txn    // the worker's way to the keys
	Now       int64            // the time of the running command, or else of the turn, in Unix milliseconds
	Ticking   bool             // the turn is a tick
	Session   *session.Session // whose requests the tick is running; nil between sessions
	Command   *command.Ctx     // the running request, or the running command of its transaction
	Clock     clock.Clock
	Began     int64 // when the turn began, in monotonic nanoseconds
	// Next is the changes of the server's state that follow the beginning of the turn. Taking them so early means that
	// they precede every test of that state, at no cost to a command that does not wait.
	Next state.Events
	preemption

	micros   int64 // the result of Micros in a transaction or script, or 0 if the clock has to be read
	deferred []func()
}

// Begin starts a turn on loop l.
func (t *turn) Begin(l *netio.Loop) {
	t.Loop = l
	t.Began = t.Clock.Mono()
	t.micros = 0
	t.Now = t.Tx.Keyspace().Time.Millis(t.Began)
	t.Tx.SetNow(t.Now)
}

// TakeSharedTime fixes the instant of a command that has locked its partitions; see keyspace.Time.
func (t *turn) TakeSharedTime() {
	t.Tx.TakeSharedTime()
	t.Now = t.Tx.Now()
}

// RefreshTime is TakeSharedTime after work that may have taken long. mono is the monotonic clock, in nanoseconds.
func (t *turn) RefreshTime(mono int64) {
	t.Tx.Keyspace().Time.Millis(mono)
	t.TakeSharedTime()
}

// ReadClock is TakeSharedTime for a transaction or script, which may ask for its instant in microseconds, and for a
// command that has waited for all partitions.
func (t *turn) ReadClock() {
	t.micros = t.Tx.Keyspace().Time.Read()
	if now := t.micros / 1000; now != t.Tx.Now() {
		t.Tx.SetNow(now)
	}
	t.Now = t.Tx.Now()
}

// Micros returns the reply of TIME, in Unix microseconds. Within a transaction or script it stands still.
func (t *turn) Micros(c *command.Ctx) int64 {
	if !c.Nested() || t.micros == 0 {
		t.micros = t.Tx.Keyspace().Time.Read()
	}
	return t.micros
}

// UnfreezeMicros makes the next call of Micros read the clock. The time of the keys stays as it is.
func (t *turn) UnfreezeMicros() { t.micros = 0 }

// Owns reports whether the worker may use the connection of s: it belongs to the worker's loop, is not
// moving to another, and the worker has not left that loop.
func (t *turn) Owns(s *session.Session) bool {
	return s.Worker == t.LoopIndex && s.Conn != nil && s.Conn.Loop() == t.Loop && !t.HandedOver
}

// Promise says that the reply to the running request of s acknowledges a write; see netio.Conn.Promise.
// It does nothing for a blocked client of another loop, which gets its promise there, with its reply.
func (t *turn) Promise(s *session.Session) {
	switch {
	case t.Owns(s):
		s.Conn.Promise()
	case t.HandedOver && s == t.Session && !t.promised:
		t.promised, t.term = true, s.Conn.Lease().Term()
	}
}

// Rejoin continues the tick when a detached command is back on its loop.
func (t *turn) Rejoin() {
	promised := t.promised
	t.HandedOver, t.Ticking, t.promised = false, true, false
	switch s := t.Session; {
	case !promised:
	case t.term == s.Conn.Lease().Term():
		s.Conn.Promise()
	default:
		s.Abort(netio.ErrRevoked)
	}
}

// AtEndOfTick calls f at the end of the tick. That is a turn sooner than posting f to the
// worker's own loop.
func (t *turn) AtEndOfTick(f func()) {
	invariant.Assert(t.Ticking, "a function is deferred outside of a tick")
	t.deferred = append(t.deferred, f)
}

// EndTick ends a tick and calls the deferred functions. Their output leaves first, as
// in Valkey, because it goes to the clients that have waited longest.
func (t *turn) EndTick() {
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
func (t *turn) View() session.View {
	v := session.View{Worker: t.LoopIndex, Now: t.Now, Running: t.Session, Argv: t.Command.Argv}
	if t.HandedOver {
		v.Worker = session.NoWorker
	}
	return v
}
