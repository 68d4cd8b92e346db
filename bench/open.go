package main

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sigrun/bench/witness"
	"sigrun/internal/tools/loadgen"
)

const openConns = 8

// openLoop is load at a fixed rate: request i is due at i/rate after the start,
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
type openLoop struct {
	kinds   []openKind // each connection sends them in turns
	conns   int
	rate    float64 // requests a second, of all kinds together
	sharing bool    // the server runs on the same cores

	generator *loadgen.Generator
	check     func() error // of the current run
	answered  []int        // replies on each connection

	absences []absent      // oldest first
	begin    time.Time     // of the load, later by all absences
	last     time.Duration // when now was last called
	stops    stops
	witness  *witness.Witness // of the server's core; nil without
	replies  []timedReply     // that the witness has not judged yet
}

// stops are the times at which the machine took a core away.
type stops struct {
	generator, server time.Duration // the longest
	lost              int64         // requests that spent most of their time so
	unwatched         bool          // nobody knows about the server's
}

func (a stops) and(b stops) stops {
	return stops{max(a.generator, b.generator), max(a.server, b.server), a.lost + b.lost, a.unwatched || b.unwatched}
}

func (a stops) String() string {
	server := number(millis(a.server.Microseconds()))
	if a.unwatched {
		server = "?"
	}
	return fmt.Sprintf("%s + %s ms (%d requests)", number(millis(a.generator.Microseconds())), server, a.lost)
}

// stopsNote is the part of a note that tells what the machine did.
func stopsNote(s [2]stops) string {
	return fmt.Sprintf("the machine stalled generator + server for up to %s, %s", s[peer], s[ours])
}

// timedReply is a reply that came, in nanoseconds of the witness's clock.
type timedReply struct {
	kind      int
	due, done int64
}

// absence is how long the generator takes for anything of its own, at most.
const absence = 100 * time.Microsecond

// openKind is one kind of request with the latencies of its replies.
type openKind struct {
	args    []string // the command; runs of '#' are numbers
	numbers numbers
	times   *hdrhistogram.Histogram // microseconds; nil if nobody wants them
}

// absent is a time in which the generator had no core, and its clock stood still.
type absent struct{ at, length time.Duration }

// newTimes returns a histogram from 1 µs to 10 minutes, true to 0.1 %.
func newTimes() *hdrhistogram.Histogram { return hdrhistogram.New(1, 600_000_000, 3) }

// timed returns a kind of request whose latencies are wanted.
func timed(command string, src numbers) openKind {
	return openKind{args: strings.Fields(command), numbers: src, times: newTimes()}
}

// openLoop returns a load of that many requests a second, connected to s. The caller closes it.
func (p placement) openLoop(s *server, rate float64, kinds ...openKind) *openLoop {
	g := &openLoop{conns: openConns, rate: rate, sharing: p.sharing(), kinds: kinds}
	if !g.sharing && len(p.server) == 1 {
		// A witness needs the right to raise its priority. Without one, the note says so.
		g.witness, _ = witness.Call(p.server[0])
	}
	g.stops.unwatched = g.witness == nil
	if err := g.connect(s.Addr); err != nil {
		g.close()
		must(err)
	}
	return g
}

// connect opens the connections. The caller closes them with close.
func (g *openLoop) connect(addr string) (err error) {
	g.answered = make([]int, g.conns)
	g.generator, err = loadgen.Connect(loadgen.Plan{
		Conns: g.conns, Threads: 1, Batch: 1, Rate: g.rate, Open: true, OwnCore: !g.sharing,
		Connect: func(int) (net.Conn, error) { return net.Dial("tcp", addr) },
		Source:  g.source, Clock: g.now, Replied: g.replied, Check: func() error { return g.check() },
	})
	return err
}

// source starts each connection with another kind, so that the kinds alternate in time too.
func (g *openLoop) source(conn int) loadgen.Source {
	var kinds []loadgen.Source
	for _, kind := range g.kinds {
		kinds = append(kinds, newRequest(kind.args, 1, kind.numbers))
	}
	turn := conn - 1
	return func() []byte {
		turn++
		return kinds[turn%len(kinds)]()
	}
}

func (g *openLoop) replied(conn, _ int, due, now time.Duration) {
	g.record((conn+g.answered[conn])%len(g.kinds), due, now)
	g.answered[conn]++
}

func (g *openLoop) close() {
	if g.witness != nil {
		g.witness.Dismiss()
	}
	if g.generator != nil {
		g.generator.Close()
	}
}

// run sends total requests, and more until one could be timed, or for ever if total is 0,
// until done says so, which it is asked every few milliseconds, and returns when all were
// answered.
func (g *openLoop) run(total int64, done func() bool) error {
	const askEvery = 5 * time.Millisecond
	g.begin = time.Now()
	g.last = 0
	g.absences = nil
	ask, stopped := askEvery, false
	overdue := failAfter(loadTimeout + time.Duration(float64(total)/g.rate)*time.Second)
	g.check = func() error {
		if g.last < ask {
			return nil
		}
		ask = g.last + askEvery
		stopped = stopped || done()
		if stopped {
			g.generator.Stop()
		}
		return errors.Join(g.settle(), overdue())
	}
	for {
		_, err := g.generator.Run(loadgen.Limit{Requests: total})
		for err == nil && len(g.replies) > 0 {
			err = g.settle()
		}
		if err != nil || stopped || g.timed() > 0 {
			return err
		}
	}
}

// timed is how many replies were booked.
func (g *openLoop) timed() int64 {
	n := int64(0)
	for _, kind := range g.kinds {
		if kind.times != nil {
			n += kind.times.TotalCount()
		}
	}
	return n
}

// now is the time since the start, without absences. On a core that the server shares
// the generator gives way to it, and misses nothing.
func (g *openLoop) now() time.Duration {
	now := time.Since(g.begin)
	gap := now - g.last
	g.stops.generator = max(g.stops.generator, gap)
	if g.sharing || gap < absence {
		g.last = now
		return now
	}
	g.begin = g.begin.Add(gap)
	g.absences = append(g.absences, absent{g.last, gap})
	return g.last
}

// record books a reply.
func (g *openLoop) record(kind int, due, now time.Duration) {
	took, away := now-due, time.Duration(0)
	for i := len(g.absences) - 1; i >= 0 && g.absences[i].at >= due && away <= took; i-- {
		away += g.absences[i].length
	}
	switch {
	case g.kinds[kind].times == nil:
	case away > 0 && took <= away:
		g.stops.lost++
	case g.witness != nil:
		done := g.witness.Now()
		g.replies = append(g.replies, timedReply{kind, done - int64(took), done})
	default:
		g.book(kind, took)
	}
}

// settle books the answers of which the witness knows whether the server had its core.
func (g *openLoop) settle() error {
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
			g.stops.lost++
			continue
		}
		g.book(r.kind, time.Duration(took))
	}
	g.replies = g.replies[:copy(g.replies, g.replies[known:])]
	g.stops.server = time.Duration(g.witness.Longest)
	return nil
}

func (g *openLoop) book(kind int, took time.Duration) {
	times := g.kinds[kind].times
	_ = times.RecordValue(min(max(1, took.Microseconds()), times.HighestTrackableValue())) // within the range
}
