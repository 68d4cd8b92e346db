// Package history keeps what a server has done in the last 24 hours, for HISTORY.
//
// It has a sample for each second of the last ten minutes. For each minute of the last day it has a sample, and the
// commands that took the most time. [Events] has what happened in between. All that takes less than 1 MB, and is lost
// with the process.
package history

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/ring"
)

const (
	keptSeconds = 10 * 60
	keptMinutes = 24 * 60
	// KeptCommands is how many commands the history has of each minute.
	KeptCommands = 16
)

// History is safe for concurrent use. The zero value is empty.
type History struct {
	Events Events

	mu      sync.Mutex
	seconds ring.Buffer[Sample]
	minutes ring.Buffer[minute]
	open    Activity      // totals for the current minute
	openFor time.Duration // time covered by open so far
}

type minute struct {
	Sample
	commands []commandUse
}

// commandUse is a CommandUse in half the bytes.
type commandUse struct {
	id, calls, errors uint32
	micros, p99       float32
}

// Record adds an interval of about a second, which ended at a time in Unix seconds. It does not keep a.
func (h *History) Record(end int64, lasted time.Duration, a *Activity) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seconds.Push(a.sample(end, lasted.Seconds()), keptSeconds)
	h.open.add(a)
	h.openFor += lasted
	if h.openFor.Round(time.Second) >= time.Minute {
		h.minutes.Push(h.openMinute(), keptMinutes)
		h.open.Reset()
		h.openFor = 0
	}
}

// openMinute describes the minute that is under way, which must not be empty.
func (h *History) openMinute() minute {
	var uses []commandUse
	for id, c := range h.open.active {
		uses = append(uses, commandUse{
			id: uint32(id), calls: uint32(min(c.Calls, math.MaxUint32)), errors: uint32(min(c.Errors, math.MaxUint32)),
			micros: float32(c.Nanos) / 1000, p99: float32(c.Durations.Percentile(99)),
		})
	}
	slices.SortFunc(uses, func(a, b commandUse) int { return cmp.Compare(b.micros, a.micros) })
	return minute{
		Sample:   h.open.sample(h.seconds.At(0).Time, h.openFor.Seconds()),
		commands: slices.Clone(uses[:min(len(uses), KeptCommands)]),
	}
}

// Window is the times after From, up to and including To, in Unix seconds.
type Window struct{ From, To int64 }

// minutesIn returns the minutes that overlap a window, the oldest first.
func (h *History) minutesIn(w Window) (all []minute) {
	add := func(m minute, seconds int64) {
		if m.Time > w.From && m.Time-seconds < w.To {
			all = append(all, m)
		}
	}
	for i := h.minutes.Len() - 1; i >= 0; i-- {
		add(*h.minutes.At(i), 60)
	}
	if h.openFor > 0 {
		add(h.openMinute(), int64(math.Ceil(h.openFor.Seconds())))
	}
	return all
}

// Samples returns the samples of a window in the order in which they were taken. They are a second apart if the
// history has the whole window in that detail, and otherwise a minute.
func (h *History) Samples(w Window) (samples []Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.seconds.Len()
	const jitter = 2 // seconds by which a window of ten minutes may begin before the oldest sample
	if n == keptSeconds && w.From < h.seconds.At(n-1).Time-jitter {
		for _, m := range h.minutesIn(w) {
			samples = append(samples, m.Sample)
		}
		return samples
	}
	for i := n - 1; i >= 0; i-- {
		if s := h.seconds.At(i); s.Time > w.From && s.Time <= w.To {
			samples = append(samples, *s)
		}
	}
	return samples
}

// CommandUse is what the calls of one command amounted to, in the minutes in which it was among the KeptCommands.
type CommandUse struct {
	ID            int // Spec.ID
	Calls, Errors int64
	Micros        float64
	P99           float64 // highest per-minute p99, in microseconds; 0 if no call was timed
}

// Commands returns the commands of the minutes that overlap a window, those that took the most time first.
func (h *History) Commands(w Window) []CommandUse {
	h.mu.Lock()
	minutes := h.minutesIn(w)
	h.mu.Unlock()

	byID := map[uint32]CommandUse{}
	for _, m := range minutes {
		for _, c := range m.commands {
			sum := byID[c.id]
			sum.ID = int(c.id)
			sum.Calls += int64(c.calls)
			sum.Errors += int64(c.errors)
			sum.Micros += float64(c.micros)
			if p99 := float64(c.p99); p99 > sum.P99 { // unlike max, this ignores NaN
				sum.P99 = p99
			}
			byID[c.id] = sum
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b CommandUse) int {
		return cmp.Or(cmp.Compare(b.Micros, a.Micros), cmp.Compare(a.ID, b.ID))
	})
}
