package report

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"sigrun/internal/base/clock"
)

const (
	barInterval    = 200 * time.Millisecond // before a step's first bar, and between later ones
	lineInterval   = 2 * time.Second        // the same for lines
	repeatInterval = 30 * time.Second       // before a line that says nothing new
	barWidth       = 10
)

// Progress is how far a step has come. What is unknown is zero, and a total may be an estimate.
type Progress struct {
	Keys        int64 `json:"keys"`
	TotalKeys   int64 `json:"total_keys"`
	Bytes       int64 `json:"bytes"`
	TotalBytes  int64 `json:"total_bytes"`
	Lag         int64 `json:"lag_bytes"`
	SecondsLeft int64 `json:"seconds_left"` // set by the Meter

	WaitingFor string `json:"waiting_for,omitempty"` // what must happen before the numbers move
}

// Measure returns the progress in the unit that says most about it, which is Bytes or Keys.
func (p Progress) Measure() (done, total int64, unit func(int64) string) {
	if p.TotalBytes > 0 || p.Keys == 0 && p.TotalKeys == 0 {
		return p.Bytes, p.TotalBytes, Bytes
	}
	return p.Keys, p.TotalKeys, Keys
}

// String returns the amounts, as in "40 of 100 keys, 3.1 MB".
func (p Progress) String() string {
	var parts []string
	if p.TotalKeys > 0 {
		parts = append(parts, humanize.Comma(p.Keys)+" of "+Keys(max(p.Keys, p.TotalKeys)))
	} else if p.Keys > 0 {
		parts = append(parts, Keys(p.Keys))
	}
	if p.TotalBytes > 0 {
		parts = append(parts, Bytes(p.Bytes)+" of "+Bytes(max(p.Bytes, p.TotalBytes)))
	} else if p.Bytes > 0 {
		parts = append(parts, Bytes(p.Bytes))
	}
	if p.Lag > 0 {
		parts = append(parts, Bytes(p.Lag)+" behind")
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing yet")
}

// Meter shows the progress of one step, if that takes long. It is safe for concurrent use, and needs no closing: the
// next line takes the place of its bar.
type Meter struct {
	printer     Printer
	title       string
	countsBytes bool
	interval    time.Duration

	mu             sync.Mutex
	now, shown     Progress
	began, shownAt clock.Mono
}

// Meter begins a step. unit is Bytes or Keys: what Add counts. total may be an estimate, or 0 if it is unknown. The
// title may be empty.
func (p Printer) Meter(title string, unit func(int64) string, total int64) *Meter {
	now := p.Clock.Mono()
	m := &Meter{printer: p, title: title, interval: lineInterval, began: now, shownAt: now}
	if p.drawsBars() {
		m.interval = barInterval
	}
	m.countsBytes = unit(0) == Bytes(0)
	if m.countsBytes {
		m.now.TotalBytes = total
	} else {
		m.now.TotalKeys = total
	}
	return m
}

// Add counts n more units as done.
func (m *Meter) Add(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.countsBytes {
		m.now.Bytes += int64(n)
	} else {
		m.now.Keys += int64(n)
	}
	m.show()
}

// Write counts the bytes of p, and never fails.
func (m *Meter) Write(p []byte) (int, error) {
	m.Add(len(p))
	return len(p), nil
}

// Set replaces all figures.
func (m *Meter) Set(p Progress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if done, _, _ := p.Measure(); done == 0 { // the wait for the first unit says nothing about the rate
		m.began = m.printer.Clock.Mono()
	}
	m.now = p
	m.show()
}

// Watch calls work, and meanwhile shows what read returns. It calls read on another goroutine.
func (m *Meter) Watch(read func() Progress, work func() error) error {
	done := make(chan struct{})
	defer func() { done <- struct{}{} }()
	go func() {
		ticker := clock.NewTicker(barInterval)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				m.Set(read())
			}
		}
	}()
	return work()
}

func (m *Meter) show() {
	now, p := m.printer.Clock.Mono(), m.now
	if silence := now.Sub(m.shownAt); silence < m.interval || silence < repeatInterval && p == m.shown {
		return
	}
	m.shown, m.shownAt = p, now

	text := p.String()
	done, total, unit := p.Measure()
	elapsed := now.Sub(m.began).Seconds()
	if p.WaitingFor != "" {
		text, total = "Waiting for "+p.WaitingFor+".", 0
	} else if done > 0 && elapsed > 0 {
		rate := float64(done) / elapsed
		text += ", " + unit(int64(rate)) + "/s"
		p.SecondsLeft = int64(math.Ceil(float64(max(total-done, 0)) / rate))
	}
	if p.SecondsLeft > 0 {
		text += fmt.Sprintf(", %v left", time.Duration(p.SecondsLeft)*time.Second)
	}
	printer := m.printer
	if m.title != "" {
		text = m.title + ": " + text
	}
	if printer.JSON {
		printer.step = cmp.Or(printer.step, m.title)
	}
	printer.Progress(p, text, done, total)
}

func (p Printer) drawsBars() bool { return !p.JSON && p.screen != nil && Width(p.Err) > 0 }

// Progress shows at once how far a step has come, for a caller that has figures and a pace of its own. value is for
// JSON. total is 0 if it is unknown.
func (p Printer) Progress(value any, text string, done, total int64) {
	if !p.drawsBars() {
		p.print(p.Err, text, fields{"progress": value})
		return
	}
	if total > 0 {
		text = fmt.Sprintf("[%-*s] %s", barWidth, strings.Repeat("=", int(barWidth*min(done, total)/total)), text)
	}
	p.screen.draw(strings.ReplaceAll(p.label(text), "\n", " "))
}
