package main

import (
	"fmt"
	"net"
	"runtime"
	"syscall"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sigrun/bench/replies"
)

// openLoop is load at a fixed rate: request i is due at i/rate after the start,
// whether or not earlier ones were answered, and its latency counts from then.
//
// One thread drives all connections without ever sleeping: a generator that
// sleeps measures the timers of the machine, too. With a core of its own it is
// late by a few microseconds at most; on a shared core it gives way whenever
// nothing is due.
//
// A virtual machine stops even that core now and then. What the server did meanwhile
// nobody knows: the schedule stands still, and requests that were under way are charged
// only with the rest of their time, or, if that is the smaller part, not timed but counted.
// The same holds for the time in which the server had no core, if there is a witness of it.
type openLoop struct {
	kinds   []openKind // request i is of kind i modulo their number
	conns   int
	rate    float64 // requests a second, of all kinds together
	sharing bool    // the server runs on the same cores

	lines   []*openLine
	in      []byte
	begin   time.Time     // of the load, later by all absences
	last    time.Duration // when now was last called
	stops   stops
	witness *witness     // of the server's core; nil without
	replies []timedReply // that the witness has not judged yet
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

	req *request
}

// openLine is one connection of an open loop.
type openLine struct {
	conn    net.Conn
	fd      int
	out     []byte    // due, but not taken by the socket yet
	waiting []pending // sent, oldest first
	replies replies.Counter
	taken   int64 // replies that were matched with waiting
}

// pending is a request whose reply is to come.
type pending struct {
	due  time.Duration // after the start of the loop
	kind int
	away time.Duration // that the generator was since
}

// newTimes returns a histogram from 1 µs to 10 minutes, true to 0.1 %.
func newTimes() *hdrhistogram.Histogram { return hdrhistogram.New(1, 600_000_000, 3) }

// open returns a connected load of that many requests a second. The caller closes it.
func (r *rig) open(addr string, rate float64, kinds ...openKind) (*openLoop, error) {
	g := &openLoop{conns: openConns, rate: rate, sharing: r.sharing(), kinds: kinds}
	if !g.sharing && len(r.server) == 1 {
		// Without the right to have one it goes without, and says so.
		g.witness, _ = callWitness(r.server[0])
	}
	g.stops.unwatched = g.witness == nil
	if err := g.connect(addr); err != nil {
		g.close()
		return nil, err
	}
	return g, nil
}

// connect opens the connections. The caller closes them with close.
func (g *openLoop) connect(addr string) error {
	g.in = make([]byte, readBuffer)
	for i := range g.kinds {
		g.kinds[i].req = newRequest(g.kinds[i].args, 1)
	}
	for range g.conns {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		line := &openLine{conn: conn}
		g.lines = append(g.lines, line)
		raw, err := conn.(syscall.Conn).SyscallConn()
		if err != nil {
			return err
		}
		if err := raw.Control(func(fd uintptr) { line.fd = int(fd) }); err != nil {
			return err
		}
	}
	return nil
}

func (g *openLoop) close() {
	if g.witness != nil {
		g.witness.dismiss()
	}
	for _, line := range g.lines {
		line.conn.Close()
	}
}

// run sends total requests, and more until one could be timed, or for ever if total is 0,
// until done says so, which it is asked every few milliseconds, and returns when all were
// answered.
func (g *openLoop) run(total int64, done func() bool) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	const askEvery = 5 * time.Millisecond
	gap := float64(time.Second) / g.rate
	g.begin, g.last = time.Now(), 0
	sent, open, ask := int64(0), true, askEvery
	for {
		now := g.now()
		if now >= ask {
			ask = now + askEvery
			open = open && !done()
			if err := g.settle(); err != nil {
				return err
			}
		}
		idle := true
		for open && time.Duration(float64(sent)*gap) <= now {
			g.issue(sent, time.Duration(float64(sent)*gap))
			sent++
			idle = false
			open = total == 0 || sent < total || g.timed() == 0
		}
		left := 0
		for _, line := range g.lines {
			moved, err := g.move(line)
			if err != nil {
				return err
			}
			idle = idle && !moved
			left += len(line.waiting)
		}
		if !open && left == 0 && len(g.replies) == 0 {
			return nil
		}
		if now > loadTimeout && left > 0 && !open {
			return fmt.Errorf("%d requests were never answered", left)
		}
		if idle && g.sharing {
			giveWay()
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
	for _, line := range g.lines {
		for i := range line.waiting {
			line.waiting[i].away += gap
		}
	}
	return g.last
}

// issue queues request i, which was due at that time.
func (g *openLoop) issue(i int64, due time.Duration) {
	kind := int(i % int64(len(g.kinds)))
	k := &g.kinds[kind]
	k.req.fill(k.numbers)
	line := g.lines[int(i/int64(len(g.kinds)))%len(g.lines)]
	line.out = append(line.out, k.req.bytes...)
	line.waiting = append(line.waiting, pending{due: due, kind: kind})
}

// move writes and reads what line's socket takes and holds, and reports whether
// that was anything.
func (g *openLoop) move(line *openLine) (bool, error) {
	if len(line.waiting) == 0 {
		return false, nil
	}
	written := 0
	if len(line.out) > 0 {
		n, err := tryWrite(line.fd, line.out)
		if err != nil {
			return false, err
		}
		written = n
		line.out = line.out[:copy(line.out, line.out[n:])]
	}
	n, err := tryRead(line.fd, g.in)
	if err != nil {
		return false, err
	}
	if n == 0 {
		return written > 0, nil
	}
	if err := line.replies.Add(g.in[:n]); err != nil {
		return false, err
	}
	return true, g.record(line, g.now())
}

// record books the replies that came at now.
func (g *openLoop) record(line *openLine, now time.Duration) error {
	n := int(line.replies.Whole - line.taken)
	for _, p := range line.waiting[:n] {
		took := now - p.due // without p.away
		switch {
		case g.kinds[p.kind].times == nil:
		case p.away > 0 && took <= p.away:
			g.stops.lost++
		case g.witness != nil:
			done := g.witness.clock.now()
			g.replies = append(g.replies, timedReply{p.kind, done - int64(took), done})
		default:
			if err := g.book(p.kind, took); err != nil {
				return err
			}
		}
	}
	line.taken = line.replies.Whole
	line.waiting = line.waiting[:copy(line.waiting, line.waiting[n:])]
	return nil
}

// settle books the answers of which the witness knows whether the server had its core.
func (g *openLoop) settle() error {
	if g.witness == nil {
		return nil
	}
	if err := g.witness.listen(); err != nil {
		return err
	}
	known := 0
	for ; known < len(g.replies) && g.replies[known].done <= g.witness.seen; known++ {
		r := g.replies[known]
		excused := g.witness.excuses(r.due, r.done)
		took := r.done - r.due - excused
		if excused > 0 && took <= excused {
			g.stops.lost++
			continue
		}
		if err := g.book(r.kind, time.Duration(took)); err != nil {
			return err
		}
	}
	g.replies = g.replies[:copy(g.replies, g.replies[known:])]
	g.stops.server = time.Duration(g.witness.longest)
	return nil
}

func (g *openLoop) book(kind int, took time.Duration) error {
	return g.kinds[kind].times.RecordValue(max(1, took.Microseconds()))
}
