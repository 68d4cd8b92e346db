package logs

import (
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// LimitPeriod is the time for which the limits of a Limiter hold.
const LimitPeriod = time.Minute

// Limiter rate-limits the log lines that clients can cause, so that they can't fill a disk. It counts suppressed lines
// by their source S, and reports the counts when the period ends. It is safe for concurrent use once its exported
// fields are set.
type Limiter[S comparable] struct {
	Clock clock.Clock
	// PerSource and Total are the lines allowed in a period. So one source can't silence the others.
	PerSource, Total int
	// Report receives how many lines of a source were suppressed. The zero source stands for all sources after the
	// first Total of a period. Report must not use the Limiter.
	Report func(source S, suppressed int64)

	mu         sync.Mutex
	sources    map[S]*lineCounts // this period's counts, at most Total+1; nil between periods
	allowed    int               // lines written in this period
	stopTimer  func()
	suppressed int64 // lines suppressed in all periods
}

type lineCounts struct {
	allowed    int
	suppressed int64
}

// Allow reports whether a line of source may be written. If not, it counts the line as suppressed.
func (l *Limiter[S]) Allow(source S) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := l.countsOf(source)
	if l.allowed < l.Total && counts.allowed < l.PerSource {
		l.allowed++
		counts.allowed++
		return true
	}
	l.suppressed++
	counts.suppressed++
	return false
}

// Suppress counts a line that the caller leaves out for its own reasons.
func (l *Limiter[S]) Suppress(source S) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suppressed++
	l.countsOf(source).suppressed++
}

// countsOf returns the counters of source, and begins a period if none is running. REQUIRES: l.mu.
func (l *Limiter[S]) countsOf(source S) *lineCounts {
	if l.sources == nil {
		l.sources = map[S]*lineCounts{}
		l.stopTimer = clock.AfterFunc(l.Clock, LimitPeriod, l.Flush)
	}
	if l.sources[source] == nil && len(l.sources) >= l.Total {
		var others S
		source = others
	}
	if l.sources[source] == nil {
		l.sources[source] = &lineCounts{}
	}
	return l.sources[source]
}

// Flush ends the period and reports what it has suppressed. The owner calls it last of all.
func (l *Limiter[S]) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sources == nil {
		return
	}
	l.stopTimer()
	for source, counts := range l.sources {
		if counts.suppressed > 0 {
			l.Report(source, counts.suppressed)
		}
	}
	l.sources, l.allowed = nil, 0
}

// Suppressed returns the number of lines suppressed so far.
func (l *Limiter[S]) Suppressed() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.suppressed
}

// Lines that a Limited log writes in a period.
const (
	linesPerFormat = 100
	linesInAll     = 1000
)

// Limited is a log for the lines that any client can cause at will. It limits them by their format.
type Limited struct {
	Limiter[string]
	logf func(level Level, format string, args ...any)
}

// NewLimited returns a Limited that writes to logf.
func NewLimited(c clock.Clock, logf func(level Level, format string, args ...any)) *Limited {
	l := &Limited{logf: logf}
	l.Clock, l.PerSource, l.Total = c, linesPerFormat, linesInAll
	l.Report = func(format string, n int64) { logf(Warning, "Suppressed %d more lines of the form: %s", n, format) }
	return l
}

// Logf writes a line, unless there have been too many like it. Lines below Notice have no limit:
// whoever turns them on wants them all.
func (l *Limited) Logf(level Level, format string, args ...any) {
	if level < Notice || l.Allow(format) {
		l.logf(level, format, args...)
	}
}
