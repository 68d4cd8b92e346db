package netio

import (
	"io"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio/readlimit"
	"sigrun/internal/sys/bigbuf"
)

// Loop runs the handler for its connections, one call at a time. Except for Index, Post and the
// counters, only the handler's calls on this loop may use its fields and methods.
type Loop struct {
	// Index counts the loops of a server from 0.
	Index int
	// Out is this turn's output arena: the handler appends to it and calls Queue.
	Out []byte
	// Requests is for the handler to add how many requests it found in a Tick.
	Requests int
	// Exclusive is the nanoseconds that the handler has spent on work that stops all other loops. The handler
	// adds to it. More loops do not make such work faster.
	Exclusive atomic.Int64

	srv   *Server
	drv   driver
	inbox inbox

	conns []*Conn // by slot; nil where free
	free  []int32 // free slots
	holds holds
	gathered
	detached int // number of detached Ticks; see handover.go

	readLimiter readlimit.Queue[*Conn]
	bufs        bufPool
	epoch       uint32        // incremented at each Cron
	trimAt      clock.Mono    // when idle memory is next freed
	staleAt     clock.Mono    // when endStalledCloses next runs
	rest        time.Duration // how much later than usual the next Cron may be
	stopped     bool
	counts      counters
}

// gathered is the work lists of the current turn.
type gathered struct {
	ready []*Conn // connections with input in Conn.In
	again []*Conn // connections whose buffered input needs another Tick
	dirty []*Conn // connections to flush at the end of the turn
	// promising is the connections that called Promise in this turn, even if they have no output.
	promising []*Conn
	closing   []*Conn

	carried int // bytes in the carry buffers of the ready connections
	segs    []segment
	arena   bigbuf.Arena // provides Out
}

// counters holds a loop's statistics. Any goroutine may read them.
type counters struct {
	conns    atomic.Int64
	bytesIn  atomic.Uint64
	bytesOut atomic.Uint64
	reads    atomic.Uint64 // connections that a Tick got input from
	writes   atomic.Uint64 // flushes of connections
	turns    atomic.Uint64
	held     atomic.Bool                // some output waits for a barrier
	unused   atomic.Pointer[cpuReading] // CPU time cached while the loop has no connections
}

// cpuReading is a loop's CPU time after some number of turns.
type cpuReading struct {
	turns uint64
	nanos int64
}

// driver moves the bytes of a loop's connections. Its methods are called while the
// loop runs.
type driver interface {
	// flush sends the output of c that no barrier holds back, and arranges to send later what the socket does not
	// take.
	flush(c *Conn)
	// send sends what c has queued, and then as much of b and end as the socket takes at once. It
	// returns how many bytes of b and end were sent. c has no older output.
	send(c *Conn, b []byte, end string) int
	// poll is called after isReadOff or isHalf has changed, to start or stop watching for input.
	poll(c *Conn)
	// hangUp closes c's socket, possibly after lingering.
	hangUp(c *Conn)
	keepAlive(c *Conn, interval time.Duration) error
	// coalesce implements Socket.Coalesce.
	coalesce(c *Conn) error
	// cpu is how long the loop's thread ran.
	cpu() time.Duration
	// thread returns the OS thread ID of the loop, or 0 if it has no dedicated thread.
	thread() int
	// handOver lets another goroutine run the loop while the Tick of d is detached.
	handOver(d *Detached)
	// rejoin returns when the calling goroutine runs the loop, which is then between two turns. It
	// is the one method that is called from outside the loop.
	rejoin(d *Detached)
}

func newLoop(s *Server, index int) *Loop {
	l := &Loop{Index: index, srv: s}
	l.Out = l.arena.Reset(nil)
	return l
}

// Alone reports whether the server has at most one loop for sockets in use. Any goroutine may call it.
func (l *Loop) Alone() bool { return l.srv.Active() <= 1 }

// NumConns is the number of connections on l. Any goroutine may ask.
func (l *Loop) NumConns() int { return int(l.counts.conns.Load()) }

// Traffic is the number of bytes that l has received and sent. Any goroutine may ask.
func (l *Loop) Traffic() (in, out uint64) {
	return l.counts.bytesIn.Load(), l.counts.bytesOut.Load()
}

// ResetCounts resets Traffic and Work, except for what l is counting right now.
func (l *Loop) ResetCounts() {
	c := &l.counts
	for _, n := range []*atomic.Uint64{&c.bytesIn, &c.bytesOut, &c.reads, &c.writes, &c.turns} {
		n.Store(0)
	}
}

// Work is how many turns l has made, and how often it received input and sent
// output of a connection. Any goroutine may ask.
func (l *Loop) Work() (turns, reads, writes uint64) {
	return l.counts.turns.Load(), l.counts.reads.Load(), l.counts.writes.Load()
}

// count adds n to a counter that only its loop changes.
func count(c *atomic.Uint64, n int) {
	if n != 0 {
		c.Store(c.Load() + uint64(n))
	}
}

// BusyNanos is how long l has been running on a CPU, in nanoseconds; 0 where the
// system does not tell. Any goroutine may ask.
func (l *Loop) BusyNanos() int64 {
	if l.NumConns() > 0 {
		return int64(l.drv.cpu())
	}
	// Most loops of a large machine are unused, and asking the system takes a call for each.
	last, turns := l.counts.unused.Load(), l.counts.turns.Load()
	if last == nil || last.turns != turns {
		last = &cpuReading{turns, int64(l.drv.cpu())}
		l.counts.unused.Store(last)
	}
	return last.nanos
}

// Thread returns the OS thread ID of l, or 0 if l has no dedicated thread or has ended. Any goroutine may call it.
func (l *Loop) Thread() int { return l.drv.thread() }

// Conns calls f for each connection on l until it returns false. f may close
// connections.
func (l *Loop) Conns(f func(c *Conn) bool) {
	for _, c := range l.conns {
		if c != nil && !c.is(isClosing) && !f(c) {
			return
		}
	}
}

// Rest delays the next Cron until d after this one, unless input or a message arrives first. Cron
// calls it when all pending work would wake the loop anyway. A driver may ignore it.
func (l *Loop) Rest(d time.Duration) { l.rest = d }

// turn passes the gathered input to the handler, sends the output, and ends the closing
// connections.
func (l *Loop) turn() {
	count(&l.counts.turns, 1)
	if len(l.ready) > 0 {
		count(&l.counts.reads, len(l.ready))
		l.srv.handler.Tick(l, l.ready)
		for _, c := range l.ready {
			l.keep(c)
		}
		clear(l.ready)
		l.ready, l.carried = l.ready[:0], 0
	}
	for len(l.dirty)+len(l.closing) > 0 {
		l.flushDirty()
		l.endClosing()
	}
	for _, c := range l.promising {
		c.state &^= isAcking
	}
	clear(l.promising)
	l.promising = l.promising[:0]
	l.emptyArena()
	l.holds.barrier = 0
	l.srv.opts.Limiter.Poll()
	if l.srv.opts.Halted() {
		clock.Sleep(haltedPause)
	}
}

// haltedPause keeps a loop from spinning on the input that waits while Options.Halted is true.
const haltedPause = time.Millisecond

func (l *Loop) emptyArena() {
	l.Out = l.arena.Reset(l.Out)
	if l.Index > 0 && len(l.free) == len(l.conns) { // a loop without connections runs no Cron to shrink the arena
		l.Out = l.arena.Shrink(l.arena.Shrink(l.Out))
	}
	l.segs = l.segs[:0]
}

// endClosing ends all connections that are closing.
func (l *Loop) endClosing() {
	for i := 0; i < len(l.closing); i++ {
		c := l.closing[i]
		if c.is(isDetached) {
			continue // the detached Tick still references c's input
		}
		l.remove(c)
		l.drv.hangUp(c)
		if c.carry != nil {
			l.dropCarry(c)
		}
		if c.out != nil {
			l.freeQueue(c)
		}
		for n := c.mail.shut(); n != nil; {
			n = n.recycle()
		}
		l.srv.conns.Add(-1)
		l.srv.handler.Closed(c, c.failed)
	}
	clear(l.closing)
	l.closing = l.closing[:0]
}

// insert gives c a slot on l.
func (l *Loop) insert(c *Conn) {
	if k := len(l.free); k > 0 {
		c.slot = l.free[k-1]
		l.free = l.free[:k-1]
		l.conns[c.slot] = c
	} else {
		c.slot = int32(len(l.conns))
		l.conns = append(l.conns, c)
	}
	l.counts.conns.Add(1)
}

// remove takes c off l.
func (l *Loop) remove(c *Conn) {
	l.leaveReadLimiter(c)
	l.conns[c.slot] = nil
	l.free = append(l.free, c.slot)
	c.slot = -1
	l.counts.conns.Add(-1)
	l.removeHeld(c)
}

// offerAgain has the next turn offer the carried input of c, even if no more arrives.
func (l *Loop) offerAgain(c *Conn) {
	if !c.is(isAgain) {
		c.state |= isAgain
		l.again = append(l.again, c)
	}
}

// gatherAgain makes the connections ready that asked for another Tick.
func (l *Loop) gatherAgain() {
	for _, c := range l.again {
		c.state &^= isAgain
		if !c.is(isReady) && c.offer() {
			c.state |= isReady
			l.ready = append(l.ready, c)
		}
	}
	clear(l.again)
	l.again = l.again[:0]
}

// hungUp ends c because its peer has ended the connection with err. If the peer closed only its
// sending side, pending replies still go out.
func (l *Loop) hungUp(c *Conn, err error) {
	if c.is(isThrottled) { // the requests that have arrived still have to run; the next read finds the end again
		c.suspend()
		return
	}
	hasOutput := c.Pending() > 0 || c.first >= 0
	if err == io.EOF && hasOutput && !c.is(isHalf) {
		if !c.is(isFlushing) {
			c.failed = err
		}
		c.state |= isReadOff | isHalf
		c.CloseAfterFlush()
		l.drv.poll(c)
		return
	}
	c.Close(err)
}
