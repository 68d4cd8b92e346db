package thread

import (
	"testing"
	"time"
)

// A timer that loses its deadline makes this test time out.
func TestTimerExpiresAtItsLatestDeadline(t *testing.T) {
	for _, timer := range []Timer{NewTimer(), newGoTimer()} {
		for _, d := range []time.Duration{-time.Second, 0, time.Millisecond} {
			timer.Stop()
			timer.Set(time.Hour)
			timer.Set(d)
			timer.Wait()
		}
		timer.Close()
	}
}
