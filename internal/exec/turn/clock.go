package turn

import "sigrun/internal/base/clock"

// Clock derives the wall clock from the monotonic clock, which is cheaper to read.
type Clock struct {
	Source   clock.Clock
	LastRead int64 // the monotonic clock at the last call of Millis, in nanoseconds

	syncedWall int64 // microseconds
	syncedMono int64 // nanoseconds
}

// syncEvery is how often the real wall clock is read, in nanoseconds.
const syncEvery = 20e6

// Millis returns the wall clock in Unix milliseconds.
func (c *Clock) Millis() int64 {
	now := c.Source.Mono()
	c.LastRead = now
	if now-c.syncedMono >= syncEvery || now < c.syncedMono || c.syncedWall == 0 {
		c.syncedMono, c.syncedWall = now, c.Source.Wall()
	}
	return (c.syncedWall + (now-c.syncedMono)/1000) / 1000
}
