//go:build !linux

package thread

import (
	"runtime"
	"time"

	"sigrun/internal/base/clock"
)

// Yield lets others run that wait for this core.
func Yield() { runtime.Gosched() }

// ShortSleep sleeps for d, using Go's timers on this platform.
func ShortSleep(d time.Duration) { clock.Sleep(d) }

// SleepOnProcessor sleeps for d. Only on Linux does it keep its Go processor.
func SleepOnProcessor(d time.Duration) { clock.Sleep(d) }

// UseShortTimeSlices does nothing here.
func UseShortTimeSlices() {}

// Nice values of background threads. They have no effect here.
const (
	niceLow = iota
	niceLowest
)

// lowerPriority does nothing here.
func lowerPriority(int) {}

// cpuTime stands in for the thread's CPU time with the time that passes.
func cpuTime() time.Duration { return time.Duration(clock.Real.Mono()) }

// NewTimer returns a stopped Timer.
func NewTimer() Timer { return newGoTimer() }
