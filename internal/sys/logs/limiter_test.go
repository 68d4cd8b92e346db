package logs

import (
	"maps"
	"testing"

	"sigrun/internal/base/clock"
)

func TestLimiter(t *testing.T) {
	clk, reported := clock.NewManual(0), map[string]int64{}
	l := &Limiter[string]{Clock: clk, PerSource: 2, Total: 3}
	firstReport := make(chan bool, 1)
	l.Report = func(source string, n int64) {
		if len(reported) == 0 {
			firstReport <- true
		}
		reported[source] += n
	}
	for period := range int64(2) {
		allowed := ""
		for _, source := range []string{"a", "a", "a", "a", "b", "b", "c", "d", "e"} {
			if l.Allow(source) {
				allowed += source
			}
		}
		l.Suppress("b")
		clear(reported)
		clk.Advance(LimitPeriod)
		<-firstReport // the timer runs on its own goroutine, and Suppressed waits for the rest
		suppressed := l.Suppressed()
		want := map[string]int64{"a": 2, "b": 2, "c": 1, "": 2}
		if allowed != "aab" || !maps.Equal(reported, want) || suppressed != 7*(period+1) {
			t.Errorf("allowed %s, reported %v, suppressed %d; want aab, %v, %d",
				allowed, reported, suppressed, want, 7*(period+1))
		}
	}
}
