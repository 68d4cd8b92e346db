package server

import (
	"context"
	"sync"

	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/event"
)

// attempts serializes the attempts to stop a server. An attempt that a signal requests begins with
// the housekeeper's next round, and can be cancelled until then.
type attempts struct {
	mu       sync.Mutex
	asked    *servercmd.ShutdownOptions // requested by a signal, and not yet begun
	signal   bool                       // a signal requested the running attempt
	running  bool
	draining bool                       // the attempt has not finished waiting for replicas, and can be cancelled
	hurried  *servercmd.ShutdownOptions // options of a SHUTDOWN NOW that arrived while draining
	closing  bool                       // Close was called, so nobody waits for replicas any more

	// drain is cancelled when the running attempt must stop waiting for replicas. That attempt may read it without mu.
	drain     context.Context
	interrupt context.CancelFunc // cancels drain
	ended     event.Signal       // fires at the end of each attempt
}

// ask records a signal's request to shut down.
func (a *attempts) ask(o *servercmd.ShutdownOptions) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked = o
}

// isAsked reports whether a shutdown requested by a signal is pending or running.
func (a *attempts) isAsked() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.asked != nil || a.signal
}

// cancelPending cancels a shutdown that has not begun or is still waiting for replicas, and reports whether there was
// one.
func (a *attempts) cancelPending() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	asked := a.asked != nil || a.draining
	a.interruptDrain()
	a.asked, a.draining = nil, false
	return asked
}

// begin starts an attempt, unless one is running. If drains is true, cancelPending can cancel it.
func (a *attempts) begin(drains bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running {
		return false
	}
	a.start(drains)
	return true
}

// start begins an attempt. REQUIRES: a.mu.
func (a *attempts) start(drains bool) {
	a.running, a.draining = true, drains
	a.drain, a.interrupt = context.WithCancel(context.Background())
	if a.closing {
		a.interrupt()
	}
}

// beginAsked begins the shutdown that a signal requested, and returns its options. It returns nil if there is no
// request or another attempt is running.
func (a *attempts) beginAsked() *servercmd.ShutdownOptions {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running || a.asked == nil {
		return nil
	}
	o := a.asked
	a.signal, a.asked = true, nil
	a.start(true)
	return o
}

// end ends an attempt.
func (a *attempts) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running, a.draining, a.signal, a.hurried = false, false, false, nil
	a.ended.Fire()
}

// hurry makes a shutdown that is waiting for replicas stop waiting, and continue with the options o.
func (a *attempts) hurry(o servercmd.ShutdownOptions) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.draining {
		a.hurried = &o
		a.interrupt()
	}
}

// close ends the wait for replicas, now and in future. The attempt keeps its options.
func (a *attempts) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closing = true
	a.interruptDrain()
}

// interruptDrain ends any wait for replicas. REQUIRES: a.mu.
func (a *attempts) interruptDrain() {
	if a.draining {
		a.interrupt()
	}
}

// endDrain ends the phase in which the shutdown can be cancelled, and returns false if it was. If hurry was called, its
// options replace *o.
func (a *attempts) endDrain(o *servercmd.ShutdownOptions) (goOn bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.hurried != nil {
		*o = *a.hurried
	}
	goOn, a.draining = a.draining, false
	return goOn
}

// isRunning reports whether an attempt is under way, and whether it waits for replicas.
func (a *attempts) isRunning() (running, draining bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.running, a.draining
}
