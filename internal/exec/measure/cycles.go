package measure

import (
	"sync/atomic"
	"time"
)

// Cycles describes the turns of all loops since the statistics were reset. Times are in
// nanoseconds.
type Cycles struct {
	Longest  int64 // the longest tick
	Requests int64 // the most requests in one tick
	Ticks    int64 // total time spent in ticks
	Durable  int64 // the part of Ticks that went into writing the AOF
	Crons    int64 // total time spent in crons
}

// cycles is one loop's part of Cycles. Only that loop adds to it.
type cycles struct {
	longest, requests, ticks, durable, crons atomic.Int64
}

func (c *cycles) reset() {
	for _, n := range []*atomic.Int64{&c.longest, &c.requests, &c.ticks, &c.durable, &c.crons} {
		n.Store(0)
	}
}

// Ticked records a tick. elapsed is its whole duration, including durableTime, the time spent writing the AOF.
func (r *Recorder) Ticked(requests int, elapsed, durableTime time.Duration) {
	c := &r.cycles
	if n := int64(requests); n > c.requests.Load() {
		c.requests.Store(n)
	}
	if durableTime != 0 {
		c.durable.Add(int64(durableTime))
	}
	c.ticks.Add(int64(elapsed))
	if elapsed > time.Duration(c.longest.Load()) {
		c.longest.Store(int64(elapsed))
	}
}

// CronRan records how long a cron took.
func (r *Recorder) CronRan(elapsed time.Duration) { r.cycles.crons.Add(int64(elapsed)) }

// PublishCalls makes the calls so far count in Server.RecentCalls.
func (r *Recorder) PublishCalls() { r.publishedCalls.Store(r.Calls) }

// Cycles combines the turns of all loops. Any goroutine may call it.
func (m *Server) Cycles() (c Cycles) {
	for _, r := range m.recorders.Load() {
		c.Longest = max(c.Longest, r.cycles.longest.Load())
		c.Requests = max(c.Requests, r.cycles.requests.Load())
		c.Ticks += r.cycles.ticks.Load()
		c.Durable += r.cycles.durable.Load()
		c.Crons += r.cycles.crons.Load()
	}
	return c
}
