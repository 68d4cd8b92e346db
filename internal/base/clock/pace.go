package clock

import "time"

// The functions in this file wait in real time. A Manual clock does not affect them.

// NewTicker returns a real-time ticker. The caller must stop it.
func NewTicker(d time.Duration) *time.Ticker { return time.NewTicker(d) }

// NewTimer returns a real-time timer. The caller must stop it.
func NewTimer(d time.Duration) *time.Timer { return time.NewTimer(d) }

// Sleep pauses for d of real time.
func Sleep(d time.Duration) { time.Sleep(d) }
