package clock

import (
	"context"
	"slices"
	"sync"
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

// alarms are the pending AfterFunc calls of a Manual clock.
type alarms struct {
	mu   sync.Mutex
	list []*alarm
}

type alarm struct {
	at Mono // due time
	f  func()
}

func (m *Manual) afterFunc(d time.Duration, f func()) (stop func()) {
	a := &alarm{m.Mono().Add(d), f}
	m.alarms.mu.Lock()
	defer m.alarms.mu.Unlock()
	m.alarms.list = append(m.alarms.list, a)
	return func() {
		m.alarms.mu.Lock()
		defer m.alarms.mu.Unlock()
		m.alarms.list = slices.DeleteFunc(m.alarms.list, func(o *alarm) bool { return o == a })
	}
}

// ring starts and removes the alarms that are due at the monotonic time now.
func (s *alarms) ring(now Mono) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = slices.DeleteFunc(s.list, func(a *alarm) bool {
		if a.at > now {
			return false
		}
		go a.f()
		return true
	})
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
