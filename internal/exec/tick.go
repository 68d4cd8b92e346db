package exec

import (
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/exec/internal/preempt"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
)

// tick is the state of one iteration of an event loop.
type tick struct {
	ready    []*netio.Conn
	unparsed []*netio.Conn   // the suffix of ready that may have more requests
	detached *netio.Detached // non-nil while the running request is detached

	session *session.Session // the session of the most recently timed command
	elapsed time.Duration    // total time of that session's consecutive commands
}

// sessionShare is how long the commands of one session run before the others get their turn.
const sessionShare = preempt.Limit

// Tick implements netio.Handler. It runs the requests of all ready connections.
func (e *Engine) Tick(l *netio.Loop, ready []*netio.Conn) {
	w := e.loops[l.Index].worker
	requests := 0
	w.beginTick(l, ready)
	for len(w.tick.unparsed) > 0 && !w.output.full() && !e.Halted() {
		if requests > 0 {
			w.turn.refreshTime(e.Clock.Mono()) // many quick commands take long too
			e.Limiter.Poll()
		}
		w.tick.unparsed = w.window.fill(w.tick.unparsed, int(w.settings.MaxBulk))
		requests += len(w.window.requests)
		w.runWindow()
		e.Keyspace.Tier.SubmitReads()
	}
	l.Requests += requests
	w.endTick()
	e.Slow.monitor.Idle(w.turn.workerLock)
	w.releaseFetched()
	// This comes after the worker lock is unlocked, so that a command that needs all partitions does not wait for the
	// disk.
	w.makeDurable(requests)
}

// Halted implements netio.Options.Halted. While the governor deals with exhausted memory, no request is even parsed,
// because that takes memory too.
func (e *Engine) Halted() bool { return e.State.Any(state.Exhausted) }

func (w *worker) beginTick(l *netio.Loop, ready []*netio.Conn) {
	w.beginTurn(l)
	invariant.Assert(!w.turn.ticking && !w.turn.handedOver, "a tick begins within another")
	w.turn.ticking = true
	w.tick = tick{ready: ready, unparsed: ready}
	w.output.beginTick()
	w.messages.beginTurn()
	w.output.startBudget()
	w.tx.Usage.OpenBudget()
	w.admission.BeginTick()
	w.users.beginTick(ready)
}

// unusual are the states in which a request needs processUnusual.
const unusual = session.Asking | session.SlotImport | session.Retrying | session.NoTouch

func (w *worker) runWindow() {
	w.stats.BeginWindow(&w.window)
	for i := 0; i < len(w.window.requests); i++ { // a hand-over shortens the window
		r := &w.window.requests[i]
		s := r.session
		// The window was parsed ahead. An earlier request of the same session may have begun to wait since, or quit.
		if s.Is(session.Stopped) || w.output.full() {
			s.Rewind(r.start) // the request is parsed again when s continues
			continue
		}
		if s != w.turn.session {
			w.output.switchTo(s)
		}
		if r.err != nil {
			w.endRetry(s) // a request that has waited can fail under a new limit
			w.rejectProtocol(s, r.err)
			continue
		}
		w.window.advance(i)
		if s.Input.Debugger == nil && !s.Is(unusual) {
			w.process(r)
		} else {
			w.processUnusual(r)
		}
	}
	w.stats.EndWindow()
}

// endTick hands the output to the loop, drops the input that ran, and unlocks the worker lock.
func (w *worker) endTick() {
	invariant.Assert(!w.tx.Locks.Held(), "a tick ends with locked partitions")
	invariant.Assert(w.loop.worker == w && !w.turn.handedOver, "a tick ends away from its loop")
	w.tx.Usage.CloseBudget()
	cutShort := w.output.full() || len(w.tick.unparsed) > 0
	w.output.switchTo(nil)
	w.messages.flush()
	for _, c := range w.tick.ready {
		s := session.Of(c)
		// The socket will not report input again that has been read already, so the connection has to ask for a tick.
		interrupted := cutShort || s.Is(session.Yielded)
		s.Set(session.Yielded, false)
		if interrupted && s.Input.Parsed < len(c.In) && !s.Is(session.Stopped) {
			c.Resume() // the rest runs in the next tick
		}
		s.DiscardParsed()
	}
	w.output.endTick()
	w.turn.endTick()
	w.messages.endTurn()
	w.window.trim()
	w.frame.trim()
	w.turn.workerLock.Unlock()
}

// makeDurable writes the tick's effects to the AOF before its replies leave, and records
// how long the tick took.
func (w *worker) makeDurable(requests int) {
	executed := w.engine.Clock.Mono()
	done := executed
	if w.engine.Durability.enabled() {
		w.output.awaitTick()
		done = w.engine.Clock.Mono()
	}
	w.stats.Ticked(requests, done.Sub(w.turn.began), done.Sub(executed))
}
