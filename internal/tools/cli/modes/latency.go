package modes

import (
	"cmp"
	"crypto/sha256"
	"math"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/format"
)

// sample sends a PING every 10 ms for a period, and passes on how long each took.
func sample(s *session.Session, period time.Duration, record func(time.Duration)) error {
	const pause = 10 * time.Millisecond
	begun := now()
	for {
		sent := now()
		if _, err := askUntilAnswered(s, "PING"); err != nil {
			return err
		}
		record(now() - sent)
		if now()-begun > period {
			return nil
		}
		clock.Sleep(pause)
	}
}

// latencies sums up samples.
type latencies struct {
	least, most, total time.Duration
	count              int64
}

func (l *latencies) add(d time.Duration) {
	if l.least == 0 || d < l.least {
		l.least = d
	}
	l.most = max(l.most, d)
	l.total += d
	l.count++
}

// latencyLayouts print the minimum, the maximum, the mean and the count in each style.
var latencyLayouts = [...]string{
	format.Standard:   "\x1b[0G\x1b[2Kmin: %d, max: %d, avg: %.2f (%d samples)", // overwrites the line
	format.Raw:        "%d %d %.2f %d\n",
	format.CSV:        "%d,%d,%.2f,%d\n",
	format.JSON:       latencyJSON,
	format.QuotedJSON: latencyJSON,
}

const latencyJSON = `{"min": %d, "max": %d, "avg": %.2f, "count": %d}` + "\n"

// print prints the figures in milliseconds.
func (l *latencies) print(s *session.Session) {
	most := (l.most + time.Millisecond - 1).Milliseconds() // rounded up, so that it is never below the mean
	mean := ratio(l.total.Microseconds(), 1000*l.count)
	s.Printf(latencyLayouts[s.Format.Style], l.least.Milliseconds(), most, mean, l.count)
}

// watch prints the figures after each sample of a period.
func watch(s *session.Session, period time.Duration) error {
	var l latencies
	return sample(s, period, func(d time.Duration) {
		l.add(d)
		l.print(s)
	})
}

// Latency measures round trips in milliseconds: endlessly on a terminal, or else for one interval.
func Latency(s *session.Session, _ Options) error {
	if s.Format.Style == format.Standard {
		return watch(s, math.MaxInt64)
	}
	var l latencies
	err := sample(s, cmp.Or(s.Interval, time.Second), l.add)
	if err == nil {
		l.print(s)
	}
	return err
}

// LatencyHistory prints round-trip statistics continuously, and resets them after each interval.
func LatencyHistory(s *session.Session, _ Options) error {
	for {
		begun := now()
		if err := watch(s, cmp.Or(s.Interval, 15*time.Second)); err != nil {
			return err
		}
		s.Printf(" -- %.2f seconds range\n", (now() - begun).Seconds())
	}
}

// IntrinsicLatency measures how long the machine keeps a busy process from running. It needs no
// connection.
func IntrinsicLatency(s *session.Session, o Options) error {
	ctx, stop := Interruptible()
	defer stop()
	var runs, worst int64
	var state [sha256.Size]byte
	begun := now()
	for more := true; more; runs++ {
		start := now()
		state = sha256.Sum256(state[:]) // any short work that makes no system call
		end := now()
		if took := (end - start).Microseconds(); took > worst {
			worst = took
			s.Printf("Max latency so far: %d microseconds.\n", worst)
		}
		more = ctx.Err() == nil && int64((end-begun)/time.Second) < o.IntrinsicSeconds
	}
	mean := ratio((now() - begun).Nanoseconds(), runs)
	s.Printf("\n%d total runs (avg latency: %.4f microseconds / %.2f nanoseconds per run).\n", runs, mean/1e3, mean)
	s.Printf("Worst run took %.0fx longer than the average latency.\n", float64(worst)*1e3/mean)
	return nil
}
