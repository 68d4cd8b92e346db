package exec

import (
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
)

// Cron implements netio.Handler. It does a loop's periodic work, hz times a second.
func (e *Engine) Cron(l *netio.Loop) {
	w := e.turnOn(l)
	if invariant.Enabled {
		w.checkWakeups()
	}
	w.messages.tracker.evict(cronEvictions)
	w.limits.follow(l)
	w.limits.cron()
	w.blocked.serveExpiredOrEvicted()
	w.messages.tracker.broadcast()
	w.stats.CronRan(e.Clock.Mono().Sub(w.turn.began))
	w.idle.crons++
	w.publish()
	rest := w.idle.crons >= restAfter && (len(w.loopSessions().All) <= restSessions || w.limits.settled())
	w.turn.workerLock.Unlock()
	if rest {
		l.Rest(restPeriod)
	}
}

// An idle loop "rests": it runs its cron only once per restPeriod. It starts to rest after restAfter idle crons, when
// all averaged rates have reached zero. A loop with more than restSessions sessions rests only once they have
// settled, because each cron would have too many to check.
const (
	restPeriod   = time.Second
	restAfter    = 20
	restSessions = 1000
)

// idleness counts the crons since a worker last ran a command.
type idleness struct {
	crons int
	calls uint64 // the worker's command count at the last publish
}

// publish adds the worker's recent changes and calls to the server-wide counters, which the save points and periodic
// tasks read.
func (w *worker) publish() {
	w.effects.publish()
	if w.stats.Calls == w.idle.calls {
		return
	}
	w.idle = idleness{calls: w.stats.Calls}
	w.stats.PublishCalls()
	if active := w.engine.Hooks.Active; active != nil {
		active()
	}
}

// checkWakeups detects lost wake-ups. It panics if a request still waits although its event fired before the last cron.
func (w *worker) checkWakeups() {
	for _, s := range w.loopSessions().All {
		getsMail := w.turn.owns(s) && !s.Is(session.Detached) && !s.Conn.Closed()
		if s.Wait != nil && getsMail {
			s.Wait.CheckWoken()
		}
	}
}
