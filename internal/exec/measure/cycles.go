package measure

import "sync/atomic"

// Cycles describes the turns of all loops since the statistics were reset. Times are in
// nanoseconds.
type Cycles struct {
	Longest  int64 // the longest tick
	Requests int64 // the most requests in one tick
	Ticks    int64 // all ticks
	Durable  int64 // the part of Ticks that went into writing the AOF
	Crons    int64 // all crons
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

// Ticked records a tick. nanos is its whole time, and includes durableNanos.
func (r *Recorder) Ticked(requests int, nanos, durableNanos int64) {
	c := &r.cycles
	if n := int64(requests); n > c.requests.Load() {
		c.requests.Store(n)
	}
	if durableNanos != 0 {
		c.durable.Add(durableNanos)
	}
	c.ticks.Add(nanos)
	if nanos > c.longest.Load() {
		c.longest.Store(nanos)
	}
}

// CronRan records a cron that took nanos.
func (r *Recorder) CronRan(nanos int64) { r.cycles.crons.Add(nanos) }

// PublishCalls makes the calls so far count in Server.RecentCalls.
func (r *Recorder) PublishCalls() { r.publishedCalls.Store(r.Calls) }

// Cycles combines the turns of all loops. Any goroutine may call it.
func (m *Server) Cycles() (c Cycles) {
	for _, r := range m.recorders() {
		c.Longest = max(c.Longest, r.cycles.longest.Load())
		c.Requests = max(c.Requests, r.cycles.requests.Load())
		c.Ticks += r.cycles.ticks.Load()
		c.Durable += r.cycles.durable.Load()
		c.Crons += r.cycles.crons.Load()
	}
	return c
}
