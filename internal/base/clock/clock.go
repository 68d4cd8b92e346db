// Package clock is the project's only source of time. Other packages take a Clock, so
// that tests can control it.
package clock

import (
	"sync"
	"time"
)

// Clock tells the time. Implementations are safe for concurrent use.
type Clock interface {
	// Wall is the wall clock. It may jump.
	Wall() UnixMicro
	// Mono is the monotonic clock.
	Mono() Mono
}

// Real is the machine's clock.
var Real Clock = realClock{}

type realClock struct{}

var start = time.Now()

func (realClock) Wall() UnixMicro { return UnixMicro(time.Now().UnixMicro()) }

func (realClock) Mono() Mono {
	if InBubble() {
		return Mono(time.Since(bubbleStart))
	}
	return Mono(time.Since(start))
}

// Manual is a clock that moves only when told to. Both its clocks move together.
type Manual struct {
	mu     sync.Mutex
	wall   UnixMicro
	mono   Mono
	timers []*manualTimer
}

// NewManual returns a clock set to wall.
func NewManual(wall UnixMicro) *Manual { return &Manual{wall: wall, mono: 1} }

// Wall implements Clock.
func (m *Manual) Wall() UnixMicro {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.wall
}

// Mono implements Clock.
func (m *Manual) Mono() Mono {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mono
}

// Advance moves both clocks forward by d. A negative d moves only the wall clock.
func (m *Manual) Advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wall = m.wall.Add(d)
	if d > 0 {
		m.mono = m.mono.Add(d)
		m.advanceTimersLocked(d)
	}
}

// Deadline returns the real time d from now, for use as a connection's deadline.
func Deadline(d time.Duration) time.Time { return time.Now().Add(d) }

// Millis is c's wall clock, truncated to milliseconds.
func Millis(c Clock) UnixMilli { return c.Wall().Milli() }
