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
	loopIndex int              // its index, or session.NoWorker
	loop      *netio.Loop      // nil for a worker without a loop
	tx        *keyspace.Txn    // the worker's way to the keys
	now       clock.UnixMilli  // the time of the running command, or else of the turn
	ticking   bool             // the turn is a tick
	session   *session.Session // whose requests the tick is running; nil between sessions
	command   *command.Ctx     // the running request, or the running command of its transaction
	clock     clock.Clock
	began     clock.Mono // when the turn began
	// Next is the changes of the server's state that follow the beginning of the turn. Taking them so early means that
	// they precede every test of that state, at no cost to a command that does not wait.
	next state.Events
	preemption

	micros   clock.UnixMicro // the result of wallTime in a transaction or script, or 0 if the clock has to be read
	deferred []func()
}

// begin starts a turn on loop l.
func (t *turn) begin(l *netio.Loop) {
	t.loop = l
	t.began = t.clock.Mono()
	t.micros = 0
	t.now = t.tx.Keyspace().Time.Millis(t.began)
	t.tx.SetNow(t.now)
}

// takeSharedTime fixes the instant of a command that has locked its partitions; see keyspace.Time.
func (t *turn) takeSharedTime() {
	t.tx.TakeSharedTime()
	t.now = t.tx.Now()
}

// refreshTime is takeSharedTime after work that may have taken long.
func (t *turn) refreshTime(mono clock.Mono) {
	t.tx.Keyspace().Time.Millis(mono)
	t.takeSharedTime()
}

// readClock is takeSharedTime for a transaction or script, which may ask for its instant in microseconds, and for a
// command that has waited for all partitions.
func (t *turn) readClock() {
	t.micros = t.tx.Keyspace().Time.Read()
	if now := t.micros.Milli(); now != t.tx.Now() {
		t.tx.SetNow(now)
	}
	t.now = t.tx.Now()
}

// wallTime returns the reply of TIME. Within a transaction or script it stands still.
func (t *turn) wallTime(c *command.Ctx) clock.UnixMicro {
	if !c.Nested() || t.micros == 0 {
		t.micros = t.tx.Keyspace().Time.Read()
	}
	return t.micros
}

// unfreezeMicros makes the next call of wallTime read the clock. The time of the keys stays as it is.
func (t *turn) unfreezeMicros() { t.micros = 0 }

// owns reports whether the worker may use the connection of s: it belongs to the worker's loop, is not
// moving to another, and the worker has not left that loop.
func (t *turn) owns(s *session.Session) bool {
	return s.Worker == t.loopIndex && s.Conn != nil && s.Conn.Loop() == t.loop && !t.handedOver
}

// promise says that the reply to the running request of s acknowledges a write; see netio.Conn.promise.
// It does nothing for a blocked client of another loop, which gets its promise there, with its reply.
func (t *turn) promise(s *session.Session) {
	switch {
	case t.owns(s):
		s.Conn.Promise()
	case t.handedOver && s == t.session && !t.promised:
		t.promised, t.term = true, s.Conn.Lease().Term()
	}
}

// rejoin continues the tick when a detached command is back on its loop.
func (t *turn) rejoin() {
	promised := t.promised
	t.handedOver, t.ticking, t.promised = false, true, false
	switch s := t.session; {
	case !promised:
	case t.term == s.Conn.Lease().Term():
		s.Conn.Promise()
	default:
		s.Abort(netio.ErrRevoked)
	}
}

// atEndOfTick calls f at the end of the tick. That is a turn sooner than posting f to the
// worker's own loop.
func (t *turn) atEndOfTick(f func()) {
	invariant.Assert(t.ticking, "a function is deferred outside of a tick")
	t.deferred = append(t.deferred, f)
}

// endTick ends a tick and calls the deferred functions. Their output leaves first, as
// in Valkey, because it goes to the clients that have waited longest.
func (t *turn) endTick() {
	t.ticking = false
	if len(t.deferred) == 0 {
		return
	}
	t.loop.SendFirst(func() {
		for _, f := range t.deferred {
			f()
		}
	})
	clear(t.deferred)
	t.deferred = t.deferred[:0]
}

// view is this worker's point of view, from which it describes sessions.
func (t *turn) view() session.View {
	v := session.View{Worker: t.loopIndex, Now: t.now, Running: t.session, Argv: t.command.Argv}
	if t.handedOver {
		v.Worker = session.NoWorker
	}
	return v
}
