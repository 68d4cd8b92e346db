// Package openloop sends requests at a fixed rate, and times their replies without the stalls of the machine.
package openloop

import (
	"cmp"
	"errors"
	"net"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sigrun/bench/witness"
	"sigrun/internal/tools/loadgen"
)

const (
	defaultConns = 8
	waitLimit    = 15 * time.Minute // beyond the schedule: a server that hangs must not hang the run
)

// Load is load at a fixed rate: request i is due at i/rate after the start,
// whether or not earlier ones were answered, and its latency counts from then.
//
// One thread drives all connections without ever sleeping: a generator that
// sleeps measures the timers of the machine, too. With a core of its own it is
// late by a few microseconds at most. Only on a shared core does it give way while
// nothing is due.
//
// A virtual machine stops even that core now and then. What the server did meanwhile
// nobody knows: the schedule stands still, and requests that were under way are charged
// only with the rest of their time, or, if that is the smaller part, not timed but counted.
// The same holds for the time in which the server had no core, if there is a witness of it.
type Load struct {
	kinds   []Kind // each connection sends them in turns
	conns   int
	rate    float64 // requests a second, of all kinds together
	sharing bool    // the server runs on the same cores

	generator *loadgen.Generator
	check     func() error // of the current run
	answered  []int        // replies on each connection

	absences []absent      // oldest first
	begin    time.Time     // of the load, later by all absences
	last     time.Duration // when now was last called
	stops    Stops
	witness  *witness.Witness // of the server's core; nil without
	replies  []timedReply     // that the witness has not judged yet
}

// Stops are the times at which the machine took a core away.
type Stops struct {
	Generator, Server time.Duration // the longest
	Lost              int64         // requests that spent most of their time so
	Unwatched         bool          // nobody knows about the server's
}

// And returns the sum of two runs.
func (a Stops) And(b Stops) Stops {
	return Stops{max(a.Generator, b.Generator), max(a.Server, b.Server), a.Lost + b.Lost, a.Unwatched || b.Unwatched}
}

// timedReply is a reply that came, in nanoseconds of the witness's clock.
type timedReply struct {
	kind      int
	due, done int64
}

// absence is how long the generator takes for anything of its own, at most.
const absence = 100 * time.Microsecond

// Kind is one kind of request with the latencies of its replies.
type Kind struct {
	Source func() loadgen.Source   // returns the single requests of one connection
	Times  *hdrhistogram.Histogram // microseconds; nil if nobody wants them
}

// absent is a time in which the generator had no core, and its clock stood still.
type absent struct{ at, length time.Duration }

// NewTimes returns a histogram from 1 µs to 10 minutes, true to 0.1 %.
func NewTimes() *hdrhistogram.Histogram { return hdrhistogram.New(1, 600_000_000, 3) }

// Options describe a load.
type Options struct {
	Addr    string
	Conns   int     // 0 for a few
	Rate    float64 // requests a second, of all kinds together
	Kinds   []Kind
	Sharing bool // the server runs on the same cores as the generator
	// Witness watches the server's core. It may be nil. The load dismisses it.
	Witness *witness.Witness
}

// Connect returns a load that is ready to run. The caller closes it.
func Connect(o Options) (*Load, error) {
	conns := cmp.Or(o.Conns, defaultConns)
	g := &Load{conns: conns, rate: o.Rate, sharing: o.Sharing, kinds: o.Kinds, witness: o.Witness}
	g.stops.Unwatched = o.Witness == nil
	if err := g.connect(o.Addr); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// Stops returns what the machine has done to the runs so far.
func (g *Load) Stops() Stops { return g.stops }

func (g *Load) connect(addr string) (err error) {
	g.answered = make([]int, g.conns)
	g.generator, err = loadgen.Connect(loadgen.Plan{
		Conns: g.conns, Threads: 1, Batch: 1, Rate: g.rate, Open: true, OwnCore: !g.sharing,
		Connect: func(int) (net.Conn, error) { return net.Dial("tcp", addr) },
		Source:  g.source, Clock: g.now, Replied: g.replied, Check: func() error { return g.check() },
	})
	return err
}

// source starts each connection with another kind, so that the kinds alternate in time too.
func (g *Load) source(conn int) loadgen.Source {
	var kinds []loadgen.Source
	for _, kind := range g.kinds {
		kinds = append(kinds, kind.Source())
	}
	turn := conn - 1
	return func() []byte {
		turn++
		return kinds[turn%len(kinds)]()
	}
}

func (g *Load) replied(conn, _ int, due, now time.Duration) {
	g.record((conn+g.answered[conn])%len(g.kinds), due, now)
	g.answered[conn]++
}

// Close closes the connections.
func (g *Load) Close() {
	if g.witness != nil {
		g.witness.Dismiss()
	}
	if g.generator != nil {
		g.generator.Close()
	}
}

// Run sends total requests, and more until one could be timed, or for ever if total is 0,
// until done says so, which it is asked every few milliseconds, and returns when all were
// answered.
func (g *Load) Run(total int64, done func() bool) error {
	const askEvery = 5 * time.Millisecond
	g.begin = time.Now()
	g.last = 0
	g.absences = nil
	ask, stopped := askEvery, false
	deadline := g.begin.Add(waitLimit + time.Duration(float64(total)/g.rate)*time.Second)
	g.check = func() error {
		if g.last < ask {
			return nil
		}
		ask = g.last + askEvery
		stopped = stopped || done()
		if stopped {
			g.generator.Stop()
		}
		if time.Now().After(deadline) {
			return errors.New("the load did not end in time")
		}
		return g.settle()
	}
	for {
		_, err := g.generator.Run(loadgen.Limit{Requests: total})
		for err == nil && len(g.replies) > 0 {
			err = g.settle()
		}
		if err != nil || stopped || g.Timed() > 0 {
			return err
		}
	}
}

// Timed is how many replies were booked.
func (g *Load) Timed() int64 {
	n := int64(0)
	for _, kind := range g.kinds {
		if kind.Times != nil {
			n += kind.Times.TotalCount()
		}
	}
	return n
}

// now is the time since the start, without absences. On a core that the server shares
// the generator gives way to it, and misses nothing.
func (g *Load) now() time.Duration {
	now := time.Since(g.begin)
	gap := now - g.last
	g.stops.Generator = max(g.stops.Generator, gap)
	if g.sharing || gap < absence {
		g.last = now
		return now
	}
	g.begin = g.begin.Add(gap)
	g.absences = append(g.absences, absent{g.last, gap})
	return g.last
}

// record books a reply.
func (g *Load) record(kind int, due, now time.Duration) {
	took, away := now-due, time.Duration(0)
	for i := len(g.absences) - 1; i >= 0 && g.absences[i].at >= due && away <= took; i-- {
		away += g.absences[i].length
	}
	switch {
	case g.kinds[kind].Times == nil:
	case away > 0 && took <= away:
		g.stops.Lost++
	case g.witness != nil:
		done := g.witness.Now()
		g.replies = append(g.replies, timedReply{kind, done - int64(took), done})
	default:
		g.book(kind, took)
	}
}

// settle books the answers of which the witness knows whether the server had its core.
func (g *Load) settle() error {
	if g.witness == nil {
		return nil
	}
	if err := g.witness.Listen(); err != nil {
		return err
	}
	known := 0
	for ; known < len(g.replies) && g.replies[known].done <= g.witness.Seen; known++ {
		r := g.replies[known]
		excused := g.witness.Excuses(r.due, r.done)
		took := r.done - r.due - excused
		if excused > 0 && took <= excused {
			g.stops.Lost++
			continue
		}
		g.book(r.kind, time.Duration(took))
	}
	g.replies = g.replies[:copy(g.replies, g.replies[known:])]
	g.stops.Server = time.Duration(g.witness.Longest)
	return nil
}

func (g *Load) book(kind int, took time.Duration) {
	times := g.kinds[kind].Times
	_ = times.RecordValue(min(max(1, took.Microseconds()), times.HighestTrackableValue())) // within the range
}
