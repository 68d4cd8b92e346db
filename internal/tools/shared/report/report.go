// Package report tells the user what a backup or a restore does.
package report

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"sigrun/internal/base/clock"
)

// interval is how long a step runs before it shows its progress, and between later lines.
const interval = 2 * time.Second

// Printer writes whole lines, which suit both a terminal and a log.
type Printer struct {
	Out   io.Writer // for results
	Err   io.Writer // for warnings and progress
	Clock clock.Clock
}

// Say prints a result.
func (p Printer) Say(format string, args ...any) { fmt.Fprintf(p.Out, format+"\n", args...) }

// Warn prints a warning.
func (p Printer) Warn(format string, args ...any) {
	fmt.Fprintf(p.Err, "warning: "+format+"\n", args...)
}

// Reminder prints the warnings about a failure that lasts: the first one at once, and then one every half minute. The
// zero value is ready for a new failure. It is not safe for concurrent use.
type Reminder struct {
	due clock.Mono // time of the next warning; 0 before the first
}

// Warn prints a warning if one is due.
func (r *Reminder) Warn(p Printer, format string, args ...any) {
	if now := p.Clock.Mono(); now >= r.due {
		r.due = now.Add(30 * time.Second)
		p.Warn(format, args...)
	}
}

// Bytes formats a size, as in "1.2 MB".
func Bytes(n int64) string { return humanize.Bytes(uint64(n)) }

// Keys formats a number of keys, as in "1,200 keys".
func Keys(n int64) string {
	if n == 1 {
		return "1 key"
	}
	return humanize.Comma(n) + " keys"
}

// Time formats milliseconds since the epoch, as in "2026-12-30T14:05:00.250Z".
func Time(millis int64) string {
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z")
}

// Meter shows the progress of one step. It is safe for concurrent use.
type Meter struct {
	printer Printer
	step    string
	unit    func(int64) string
	total   int64

	mu   sync.Mutex
	done int64
	due  clock.Mono // time of the next progress line
}

// Meter begins a step. unit is Bytes or Keys. total may be an estimate, or 0 if it is unknown.
func (p Printer) Meter(step string, unit func(int64) string, total int64) *Meter {
	return &Meter{printer: p, step: step, unit: unit, total: total, due: p.Clock.Mono().Add(interval)}
}

// Add counts n more units as done.
func (m *Meter) Add(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done += int64(n)
	now := m.printer.Clock.Mono()
	if now < m.due {
		return
	}
	m.due = now.Add(interval)
	line := m.step + ": " + m.unit(m.done)
	if m.total > 0 {
		line += fmt.Sprintf(" (%d%%)", min(m.done*100/m.total, 100))
	}
	fmt.Fprintln(m.printer.Err, line)
}

// Write counts the bytes of p, and never fails.
func (m *Meter) Write(p []byte) (int, error) {
	m.Add(len(p))
	return len(p), nil
}
