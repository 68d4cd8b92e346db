package server

import (
	"sync"

	"sigrun/internal/admin/savecmd"
)

// attempts orders the attempts to stop a server. One runs at a time; one that was
// asked for by a signal begins with the next round of the keeper, and may be taken
// back until then.
type attempts struct {
	mu      sync.Mutex
	asked   *savecmd.ShutdownOptions // by a signal, and not begun
	signal  bool                     // the attempt that runs was asked for by one
	running bool
}

// ask notes that a signal asked.
func (a *attempts) ask(o *savecmd.ShutdownOptions) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked = o
}

// isAsked reports whether a signal has asked and its attempt is not over.
func (a *attempts) isAsked() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.asked != nil || a.signal
}

// takeBack forgets what a signal asked for and reports whether it did.
func (a *attempts) takeBack() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	asked := a.asked != nil
	a.asked = nil
	return asked
}

// begin begins an attempt, unless one runs.
func (a *attempts) begin() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running {
		return false
	}
	a.running = true
	return true
}

// beginAsked begins the attempt that a signal asked for; nil if there is none to
// begin.
func (a *attempts) beginAsked() *savecmd.ShutdownOptions {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running || a.asked == nil {
		return nil
	}
	o := a.asked
	a.running, a.signal, a.asked = true, true, nil
	return o
}

// end ends an attempt.
func (a *attempts) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running, a.signal = false, false
}
