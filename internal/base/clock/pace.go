package clock

import "time"

// Pacing is about the machine, not about the time that a Clock tells: a test
// that moves its clock still waits as long as it takes.

// NewTicker returns a real-time ticker. The caller must stop it.
func NewTicker(d time.Duration) *time.Ticker { return time.NewTicker(d) }

// NewTimer returns a real-time timer. The caller must stop it.
func NewTimer(d time.Duration) *time.Timer { return time.NewTimer(d) }

// Sleep pauses for d of real time.
func Sleep(d time.Duration) { time.Sleep(d) }
