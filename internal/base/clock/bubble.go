package clock

import (
	"sync/atomic"
	"time"
)

// A test may run a server in a bubble of testing/synctest. Real follows the bubble's fake time, which moves only while
// all its goroutines wait for timers, channels, conditions or wait groups. So code in a bubble must not wait for the
// kernel's timers, spin until a deadline, or sleep with a mutex that another goroutine may want.

// bubbleStart lies just before the time at which every bubble begins, so that Mono is positive there too.
var bubbleStart = time.Date(1999, time.December, 31, 23, 59, 59, 0, time.UTC)

// hasBubbles is set once DetectBubble has found a synctest bubble. Until then, InBubble need not read the clock.
var hasBubbles atomic.Bool

// DetectBubble reports whether the caller runs in a synctest bubble. Call it before starting a server that might run in
// one.
func DetectBubble() bool {
	if !timeIsFake() {
		return false
	}
	hasBubbles.Store(true)
	return true
}

// InBubble reports whether the caller runs in a bubble. It is false until DetectBubble has found one.
func InBubble() bool { return hasBubbles.Load() && timeIsFake() }

// timeIsFake relies on fake time having no monotonic reading for Round to strip. Go has no direct way to ask.
func timeIsFake() bool {
	now := time.Now()
	return now == now.Round(0)
}
