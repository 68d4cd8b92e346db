package sentinel

import (
	"fmt"
	"strconv"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// never is the time of something that has not happened. It is longer ago than any period, so comparisons need no
// special case.
const never = -150 * 365 * 24 * time.Hour

// Options are what a Node needs beside its file.
type Options struct {
	Port     int               // where other Sentinels reach this one
	Password string            // requirepass, which is also tried on other Sentinels
	Random   *rng.Source       // keeps Sentinels from acting at the same moment
	Resolved map[string]string // the names that have been looked up, each with its IP address or ""
}

// core is the state that all groups share. Its times, like all in this package, are on the monotonic clock.
type core struct {
	opt         Options
	id          string
	epoch       int64 // the highest that this Sentinel has seen, in any group
	settings    conf.Settings
	periods     conf.Periods
	crashPoints CrashPoints

	now      time.Duration // time of the current step
	wall     time.Time     // the same moment on the wall clock
	nextTick time.Duration
	tilt     tilt

	groups   []*Group
	awake    []*Group // groups to advance at the end of this step
	links    map[LinkID]*link
	lastLink LinkID
	names    map[string]*lookup
	saves    saves
	actions  []Action // actions queued in this step
}

// do hands an action to the driver at the end of the step.
func (c *core) do(a Action) { c.actions = append(c.actions, a) }

func (c *core) logf(level logs.Level, format string, args ...any) {
	c.do(Log{level, fmt.Sprintf(format, args...)})
}

func (c *core) since(t time.Duration) time.Duration { return c.now - t }

// reached reports whether the deadline has come. If not, it schedules a tick for that moment. So a timeout that is
// checked with reached fires on time, while one that is checked with since waits for the next regular tick.
func (c *core) reached(deadline time.Duration) bool {
	if c.now >= deadline {
		return true
	}
	c.nextTick = min(c.nextTick, deadline)
	return false
}

// jitter returns a random duration below limit.
func (c *core) jitter(limit time.Duration) time.Duration {
	return time.Duration(c.opt.Random.Uint64() % uint64(limit))
}

// pollPeriod returns how often to poll for a change that has been expected since expectedSince. The period starts at 5
// ms and grows with the wait, up to usual.
func (c *core) pollPeriod(expectedSince, usual time.Duration) time.Duration {
	const shortest = 5 * time.Millisecond
	return min(shortest+c.since(expectedSince)/4, usual)
}

// findGroup returns the group with that name, or nil.
func (c *core) findGroup(name string) *Group {
	for _, g := range c.groups {
		if g.name == name {
			return g
		}
	}
	return nil
}

func itoa[T ~int | ~int64](n T) string { return strconv.FormatInt(int64(n), 10) }
