package netio

import (
	"io"
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/net/netio/intake"
	"sigrun/internal/net/netio/outq"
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
	detached int // Ticks that are away; see handover.go

	intake  intake.Queue[*Conn]
	bufs    bufPool
	epoch   uint32 // counts load samples
	trimAt  int64  // when idle memory is given back next, by the clock's Mono
	staleAt int64  // when endStalledCloses runs next, by the clock's Mono
	rest    int64  // how much later than usual the next Cron may be, in nanoseconds
	stopped bool
	counts  counters
}

// gathered is what a turn has gathered so far.
type gathered struct {
	ready []*Conn // have In
	again []*Conn // have carried input that wants a Tick
	dirty []*Conn // have output, or may send older output now
	// promising have made a promise in this turn, with output or without
	promising []*Conn
	closing   []*Conn

	carried int // bytes that the ready ones have in carry buffers
	segs    []segment
	arena   bigbuf.Arena // provides Out
}

// counters may be read by any goroutine.
type counters struct {
	conns    atomic.Int64
	bytesIn  atomic.Uint64
	bytesOut atomic.Uint64
	reads    atomic.Uint64 // that brought input
	writes   atomic.Uint64 // of the turns' ends, by connection
	turns    atomic.Uint64
	held     atomic.Bool // some output waits for a barrier
}

// segment is a range of Out that belongs to one connection; next is the index of
// its next one, or -1.
type segment struct {
	from, to int
	next     int32
}

// driver moves the bytes of a loop's connections. Its methods are called while the
// loop runs.
type driver interface {
	// flush sends what c may send, and takes care that the rest follows.
	flush(c *Conn)
	// send sends what c has queued, and then as much of b and end as the socket takes at once. It
	// returns how many bytes of b and end were sent. c has no older output.
	send(c *Conn, b []byte, end string) int
	// poll follows a change of isReadOff or isHalf.
	poll(c *Conn)
	// hangUp lets go of c's transport.
	hangUp(c *Conn)
	keepAlive(c *Conn, interval time.Duration) error
	// coalesce is Conn.Coalesce.
	coalesce(c *Conn) error
	// cpu is how long the loop's thread ran.
	cpu() time.Duration
	// thread is the system's number of the loop's thread, 0 if it has none of its own.
	thread() int
	// handOver has the loop run elsewhere while the Tick of d is away.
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

// Post has Handler.Message called with m on l, after all that the same goroutine
// posted to l before. Any goroutine may call it; it never blocks. Messages that are
// left when the server closes are dropped.
func (l *Loop) Post(m any) {
	n := letters.Get().(*letter)
	n.msg = m
	l.inbox.post(n)
}

func (l *Loop) postCall(f func(l *Loop)) {
	n := letters.Get().(*letter)
	n.call = f
	l.inbox.post(n)
}

func (l *Loop) postMail(c *Conn) {
	n := letters.Get().(*letter)
	n.conn = c
	l.inbox.post(n)
}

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
func (l *Loop) BusyNanos() int64 { return int64(l.drv.cpu()) }

// Thread is the system's number of the thread that l runs on; 0 if l has none of its
// own, or has ended. Any goroutine may ask.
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

// Queue makes Out[from:to] the next output of c. The range must not change any more
// and must not overlap another one.
func (l *Loop) Queue(c *Conn, from, to int) {
	if l.enqueue(c, from, to) {
		l.holds.guard(c)
	}
}

// QueueAfter is Queue for output that needs only barrier, 0 for none, in place of the guard's. If c
// gets any other output in this turn, the guard's barrier applies to all of it as well. SetBarrier
// always applies.
func (l *Loop) QueueAfter(c *Conn, from, to int, barrier uint64) {
	c.state &^= isExempt
	if l.enqueue(c, from, to) && barrier > l.srv.Released() {
		l.queueOf(c).Require(barrier)
	}
}

// QueueExempt is Queue for output that needs no barrier, not even that of SetBarrier. If c has any
// other output that is not sent yet, or gets some in this turn, it is like QueueAfter with 0.
func (l *Loop) QueueExempt(c *Conn, from, to int) {
	first := c.first < 0 && c.out == nil
	if l.enqueue(c, from, to) && first {
		c.state |= isExempt
	}
}

// enqueue adds Out[from:to] to the output of c, and reports whether there was anything to add.
func (l *Loop) enqueue(c *Conn, from, to int) bool {
	if from == to || c.is(isClosing) {
		return false
	}
	invariant.Assert(c.Loop() == l && 0 <= from && from < to && to <= len(l.Out),
		"netio: queueing a range that is not there")
	l.touch(c)
	switch {
	case c.first < 0:
		c.first = l.addSegment(from, to)
		c.last = c.first
	case l.segs[c.last].to == from:
		l.segs[c.last].to = to
	default:
		next := l.addSegment(from, to)
		l.segs[c.last].next = next
		c.last = next
	}
	return true
}

// QueueShared makes what s holds from off on the next output of c. It takes over
// the caller's hold of s.
func (l *Loop) QueueShared(c *Conn, s *bigbuf.Shared, off int) {
	if c.is(isClosing) || off == len(s.Bytes()) {
		s.Release()
		return
	}
	l.touch(c)
	l.holds.guard(c)
	l.spill(c, 0)
	l.queueOf(c).Share(s, off)
}

func (l *Loop) addSegment(from, to int) int32 {
	l.segs = append(l.segs, segment{from, to, -1})
	return int32(len(l.segs) - 1)
}

// Send queues Out[from:to] for c. Unless output has to wait, it then sends the queue at once,
// followed by as much of b and end as the socket takes. It returns how many bytes of b and end were
// sent, and does not keep b. It calls the guard. Only Tick and Message may call it.
func (l *Loop) Send(c *Conn, from, to int, b []byte, end string) int {
	l.Queue(c, from, to)
	if c.is(isClosing|isFlushing|isWaiting) || c.out != nil {
		return 0
	}
	barrier := max(l.holds.barrier, l.srv.barriers.askGuard()) // before passedFor, which sees a Revoke
	if !l.srv.barriers.passedFor(c).Lets(barrier, true) {
		return 0
	}
	return l.drv.send(c, b, end)
}

// ReadyFirst makes the loop write to this Tick's connections before any other that has no output
// yet. Their clients can then go on while many others are being written to. Only Tick may call it.
func (l *Loop) ReadyFirst() {
	for _, c := range l.ready {
		if !c.is(isClosing) {
			l.touch(c)
		}
	}
}

// SendFirst calls f. Connections that get their first output of this turn from f are
// written before all others.
func (l *Loop) SendFirst(f func()) {
	others := len(l.dirty)
	f()
	slices.Reverse(l.dirty[:others]) // three reversals swap the two parts
	slices.Reverse(l.dirty[others:])
	slices.Reverse(l.dirty)
}

// Rest delays the next Cron until d after this one, unless input or a message arrives first. Cron
// calls it when all pending work would wake the loop anyway. A driver may ignore it.
func (l *Loop) Rest(d time.Duration) { l.rest = int64(d) }

// SetBarrier holds back all output queued in this turn until Release(n) or more.
// Barriers are positions in one stream that all loops share and only grow.
func (l *Loop) SetBarrier(n uint64) { l.holds.barrier = max(l.holds.barrier, n) }

// touch notes that c needs flushing at the turn's end.
func (l *Loop) touch(c *Conn) {
	if c.is(isDirty) {
		return
	}
	c.state |= isDirty
	c.first = -1
	c.outStart = 0
	if c.out != nil {
		c.outStart = c.out.End()
	}
	l.dirty = append(l.dirty, c)
}

func (l *Loop) queueOf(c *Conn) *outq.Queue {
	if c.out == nil {
		c.out = outq.New()
	}
	return c.out
}

// spill moves c's arena output, without its first skip bytes, to its queue.
func (l *Loop) spill(c *Conn, skip int) {
	for i := c.first; i >= 0; i = l.segs[i].next {
		b := l.Out[l.segs[i].from:l.segs[i].to]
		k := min(skip, len(b))
		skip -= k
		if k < len(b) {
			l.queueOf(c).Take(b, k, &l.arena)
		}
	}
	c.first = -1
}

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
}

func (l *Loop) emptyArena() {
	l.Out = l.arena.Reset(l.Out)
	if l.Index > 0 && len(l.free) == len(l.conns) { // without connections it has no Cron to do this
		l.Out = l.arena.Shrink(l.arena.Shrink(l.Out))
	}
	l.segs = l.segs[:0]
}

// flushDirty sends for all dirty connections. The list may grow meanwhile.
func (l *Loop) flushDirty() {
	for i := 0; i < len(l.dirty); i++ {
		c := l.dirty[i]
		c.state &^= isDirty
		if c.is(isClosing) {
			c.first = -1
			continue
		}
		l.drv.flush(c)
		c.first = -1 // before Drained, which may queue more
		l.flushed(c)
	}
	count(&l.counts.writes, len(l.dirty))
	clear(l.dirty)
	l.dirty = l.dirty[:0]
}

// flushed follows a flush of c: it remembers held output and tells the handler.
func (l *Loop) flushed(c *Conn) {
	if c.out != nil {
		if c.out.Held() && !c.is(isHeld) {
			l.holds.remember(l, c)
		}
		if c.out.Len() == 0 {
			l.freeQueue(c)
		}
	}
	pending := c.Pending()
	tolerated := 0
	if c.net != nil {
		tolerated = netBacklog
	}
	switch {
	case c.is(isClosing):
	case pending == 0 && c.is(isFlushing):
		c.Close(c.failed)
	case pending == 0 && c.is(isBacklogged):
		c.state &^= isBacklogged
		l.srv.handler.Drained(c)
	case pending > tolerated:
		c.state |= isBacklogged
		l.srv.handler.Backlog(c)
	}
}

func (l *Loop) freeQueue(c *Conn) {
	c.out.Free()
	c.out = nil
}

// endClosing ends all connections that are closing.
func (l *Loop) endClosing() {
	for i := 0; i < len(l.closing); i++ {
		c := l.closing[i]
		if c.is(isDetached) {
			continue // its Tick still has views of its input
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
	l.leaveIntake(c)
	l.conns[c.slot] = nil
	l.free = append(l.free, c.slot)
	c.slot = -1
	l.counts.conns.Add(-1)
	l.holds.forget(c)
}

// receive handles the letters that are in the inbox now.
func (l *Loop) receive() {
	for n := l.inbox.take(); n != nil; n = n.recycle() {
		switch {
		case n.call != nil:
			n.call(l)
		case n.conn != nil:
			l.deliver(n.conn)
		default:
			l.srv.handler.Message(l, n.msg)
		}
	}
}

// deliver hands c's mail to the handler. If c has moved, it notifies c's new loop instead. While c
// is between two loops or detached, the mail waits until it is back.
func (l *Loop) deliver(c *Conn) {
	if home := c.Loop(); home != l {
		home.postMail(c)
		return
	}
	if c.slot < 0 || c.is(isDetached) {
		return
	}
	for n := c.mail.take(); n != nil; n = n.recycle() {
		if !c.is(isClosing) {
			l.srv.handler.Message(l, n.msg)
		}
	}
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
