package sentinel

import (
	"fmt"
	"strconv"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// never is the time of what has not happened. It is longer ago than any period.
const never = -150 * 365 * 24 * time.Hour

// Options are what a Node needs beside its file.
type Options struct {
	Port     int    // where other Sentinels reach this one
	Password string // requirepass, which is also tried on other Sentinels
	Random   *rng.Source
	Resolved map[string]string // the names that have been looked up, each with its IP address or ""
}

// core is what all groups share.
type core struct {
	opt      Options
	id       string
	epoch    int64
	settings conf.Settings
	periods  conf.Periods
	crashes  CrashPoints

	now, nextTick time.Duration
	wall          time.Time
	tilted        bool

	groups   []*Group
	touched  []*Group // those that have news in this step
	links    map[LinkID]*link
	lastLink LinkID
	names    map[string]*lookup
	store    store
	actions  []Action
}

func (c *core) do(a Action) { c.actions = append(c.actions, a) }

func (c *core) logf(level logs.Level, format string, args ...any) {
	c.do(Log{level, fmt.Sprintf(format, args...)})
}

func (c *core) since(t time.Duration) time.Duration { return c.now - t }

// reached reports whether t has come. If not, there will be a tick when it does.
func (c *core) reached(t time.Duration) bool {
	if c.now < t {
		c.nextTick = min(c.nextTick, t)
	}
	return c.now >= t
}

func (c *core) jitter(limit time.Duration) time.Duration {
	return time.Duration(c.opt.Random.Uint64() % uint64(limit))
}

// eagerly returns how often to ask for news that has been expected since t: very often at
// first, and then less and less until the usual period is reached.
func (c *core) eagerly(t, usual time.Duration) time.Duration {
	return min(5*time.Millisecond+c.since(t)/4, usual)
}

func (c *core) group(name string) *Group {
	for _, g := range c.groups {
		if g.name == name {
			return g
		}
	}
	return nil
}

func itoa[T ~int | ~int64](n T) string { return strconv.FormatInt(int64(n), 10) }
