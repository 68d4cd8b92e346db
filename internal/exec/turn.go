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

// This file tracks a worker's current context: its loop, its cached time and its session. All parts of a worker share
// one turn.
//
// A turn is one call from the event loop into the worker: a tick, a cron or a
// posted function. A tick is the turn that runs the requests of all ready
// connections.

// turn is the current context of one worker: its loop, time, session and command. Only that worker uses it.
type turn struct {
	workerLock *keyspace.WorkerLock // held during a turn; the field never changes

	loopIndex int              // index of the worker's loop, or session.NoWorker
	loop      *netio.Loop      // nil for a worker without a loop
	tx        *keyspace.Txn    // the worker's handle on the keyspace
	now       clock.UnixMilli  // the time of the running command, or else of the turn
	ticking   bool             // the turn is a tick, which runs client requests
	session   *session.Session // the session being served; nil between sessions
	command   *command.Ctx     // the running request, or the running command of its transaction
	clock     clock.Clock
	began     clock.Mono // when the turn began
	// next holds events that fire at the first changes of the server's state after the turn began. They are obtained
	// before any check of that state, so no wake-up is lost, and commands that do not wait pay nothing.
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

// takeSharedTime sets the command's time to the latest clock reading of any worker; see keyspace.Time. Call it after
// locking the command's partitions.
func (t *turn) takeSharedTime() {
	t.tx.TakeSharedTime()
	t.now = t.tx.Now()
}

// refreshTime brings the time that all workers share up to date, and adopts it. Call it after work that may have taken
// long.
func (t *turn) refreshTime(mono clock.Mono) {
	t.tx.Keyspace().Time.Millis(mono)
	t.takeSharedTime()
}

// readClock sets the command's time from a fresh reading of the wall clock. It is used for a transaction or script,
// which may ask for the time in microseconds, and for a command that has waited for all partitions.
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

// unfreezeMicros makes the next call of wallTime read the clock. The time used for key expiry does not change.
func (t *turn) unfreezeMicros() { t.micros = 0 }

// owns reports whether the worker may use the connection of s: it belongs to the worker's loop, is not
// moving to another, and the worker has not left that loop.
func (t *turn) owns(s *session.Session) bool {
	return s.Worker == t.loopIndex && s.Conn != nil && s.Conn.Loop() == t.loop && !t.handedOver
}

// promise marks the reply to the running request of s as acknowledging a write; see netio.Conn.Promise. It does nothing
// for a blocked client of another loop, because that loop marks the reply when it sends it.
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

// view returns the session.View with which this worker describes sessions, as in CLIENT LIST.
func (t *turn) view() session.View {
	v := session.View{Worker: t.loopIndex, Now: t.now, Running: t.session, Argv: t.command.Argv}
	if t.handedOver {
		v.Worker = session.NoWorker
	}
	return v
}
