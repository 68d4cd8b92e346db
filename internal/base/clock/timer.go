package clock

import (
	"context"
	"slices"
	"time"
)

// AfterFunc calls f in its own goroutine once d has passed on clock c. stop cancels the
// call if it has not started.
func AfterFunc(c Clock, d time.Duration, f func()) (stop func()) {
	if m, ok := c.(*Manual); ok {
		return m.afterFunc(d, f)
	}
	t := time.AfterFunc(d, f)
	return func() { t.Stop() }
}

// AtFunc is like AfterFunc, but takes a wall time. now is the reading of c on which the caller has based that time,
// and must be less than 292 years before it.
//
// A real timer runs for the whole time from now to at, so that a timeout is never cut short. A Manual clock ignores
// now: if the clock has been advanced since that reading, such a timer would not fire until the next Advance.
func AtFunc(c Clock, at, now UnixMilli, f func()) (stop func()) {
	if m, ok := c.(*Manual); ok {
		return m.atFunc(at, f)
	}
	return AfterFunc(c, time.Duration(at.MillisSince(now))*time.Millisecond, f)
}

// manualTimer is a pending call on a Manual clock.
type manualTimer struct {
	left time.Duration // how far the clock has yet to advance
	f    func()
}

func (m *Manual) afterFunc(d time.Duration, f func()) (stop func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.startTimerLocked(d, f)
}

func (m *Manual) atFunc(at UnixMilli, f func()) (stop func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.startTimerLocked(time.Duration(at.MillisSince(m.wall.Milli()))*time.Millisecond, f)
}

func (m *Manual) startTimerLocked(d time.Duration, f func()) (stop func()) {
	timer := &manualTimer{left: d, f: f}
	m.timers = append(m.timers, timer)
	m.advanceTimersLocked(0) // the new timer may already be due
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.timers = slices.DeleteFunc(m.timers, func(other *manualTimer) bool { return other == timer })
	}
}

// advanceTimersLocked lets d pass for all timers, and fires and removes the ones that are due.
func (m *Manual) advanceTimersLocked(d time.Duration) {
	for _, timer := range m.timers {
		timer.left -= d
		if timer.left <= 0 {
			go timer.f()
		}
	}
	m.timers = slices.DeleteFunc(m.timers, func(timer *manualTimer) bool { return timer.left <= 0 })
}

// The functions below wait in real time. A Manual clock does not affect them.

// NewTicker returns a real-time ticker. The caller must stop it.
func NewTicker(d time.Duration) *time.Ticker { return time.NewTicker(d) }

// NewTimer returns a real-time timer. The caller must stop it.
func NewTimer(d time.Duration) *time.Timer { return time.NewTimer(d) }

// Sleep pauses for d of real time.
func Sleep(d time.Duration) { time.Sleep(d) }

// SleepContext sleeps for d or until ctx ends, and reports whether ctx is still live.
func SleepContext(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return ctx.Err() == nil
}
