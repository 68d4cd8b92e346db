package thread

import (
	"time"

	"sigrun/internal/base/clock"
)

// Timer is a one-shot timer in real time. One goroutine waits for it, and any goroutine may set or stop it.
//
// Setting one of Go's timers can wake an idle thread, which wakes again at the deadline even if the timer has been
// stopped. On Linux, a Timer is a kernel timer, which wakes a thread only if it expires.
type Timer interface {
	// Set makes the timer expire after d, or at once if d is not positive. It replaces any earlier deadline.
	Set(d time.Duration)
	// Stop cancels the deadline.
	Stop()
	// Wait blocks until the timer expires. It may occupy a thread, and may return early.
	Wait()
	// Close frees the timer. No other call may be in progress, or follow.
	Close()
}

// goTimer is the portable Timer.
type goTimer struct{ timer *time.Timer }

func newGoTimer() Timer {
	t := goTimer{clock.NewTimer(time.Hour)}
	t.Stop()
	return t
}

func (t goTimer) Set(d time.Duration) { t.timer.Reset(d) }
func (t goTimer) Stop()               { t.timer.Stop() }
func (t goTimer) Wait()               { <-t.timer.C }
func (t goTimer) Close()              { t.Stop() }
