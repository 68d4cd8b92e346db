package benchmark

import (
	"fmt"
	"io"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/loadgen"
)

const progressInterval = 250 * time.Millisecond

// progressLine is the line that is overwritten while a test runs.
type progressLine struct {
	out   io.Writer
	width int
}

func (l *progressLine) clear() {
	fmt.Fprintf(l.out, "%*s\r", l.width, " ")
	l.width = 0
}

// tally is the state of the recorders at one time, or the difference of two.
type tally struct{ seconds, replies, micros float64 }

func (all recorders) tally() tally {
	t := tally{seconds: time.Duration(clock.Real.Mono()).Seconds()}
	for i := range all {
		t.replies += float64(all[i].replies.Load())
		t.micros += float64(all[i].micros.Load())
	}
	return t
}

func (t tally) since(old tally) tally {
	return tally{t.seconds - old.seconds, t.replies - old.replies, t.micros - old.micros}
}

func (t tally) rate() float64       { return t.replies / t.seconds }
func (t tally) meanMillis() float64 { return t.micros / max(t.replies, 1) / 1000 }

// follow updates the line and m.rates until stop is called.
func (l *progressLine) follow(m *measurement, threads recorders, limit loadgen.Limit) (stop func()) {
	quit := make(chan struct{})
	first := threads.tally()
	go func() {
		ticks := clock.NewTicker(progressInterval)
		defer ticks.Stop()
		for last := first; ; {
			select {
			case <-quit:
				return
			case <-ticks.C:
			}
			now := threads.tally()
			recent := now.since(last)
			l.show(m.test.title, recent, now.since(first), limit)
			_ = m.rates.RecordValue(int64(recent.rate() + 0.5)) // no server exceeds the range
			last = now
		}
	}()
	return func() { quit <- struct{}{} }
}

func (l *progressLine) show(title string, recent, all tally, limit loadgen.Limit) {
	done := fmt.Sprintf("%.0f requests", all.replies)
	if limit.Duration > 0 {
		done = fmt.Sprintf("%.1f seconds", all.seconds)
	}
	l.clear()
	l.width, _ = fmt.Fprintf(l.out, "%s: rps=%.1f (overall: %.1f) avg_msec=%.3f (overall: %.3f) %s\r",
		title, recent.rate(), all.rate(), recent.meanMillis(), all.meanMillis(), done)
}
