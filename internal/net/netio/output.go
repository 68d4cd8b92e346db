package netio

import (
	"slices"

	"sigrun/internal/base/invariant"
	"sigrun/internal/net/netio/outq"
	"sigrun/internal/sys/bigbuf"
)

// segment is a range of Out that belongs to one connection; next is the index of
// its next one, or -1.
type segment struct {
	from, to int
	next     int32
}

// Queue makes Out[from:to] the next output of c. The range must not change any more
// and must not overlap another one.
func (l *Loop) Queue(c *Conn, from, to int) {
	if l.enqueue(c, from, to) {
		l.holds.guard(c)
	}
}

// QueueAfter is like Queue, but the output waits for barrier (0 for none) instead of the default barrier from
// Server.SetGuard. If c gets any other output in this turn, the default barrier applies to all of it as well.
// SetBarrier always applies.
func (l *Loop) QueueAfter(c *Conn, from, to int, barrier uint64) {
	c.state &^= isExempt
	if l.enqueue(c, from, to) && barrier > l.srv.Released() {
		l.queueOf(c).Require(barrier)
	}
}

// QueueExempt is like Queue, but the output waits for no barrier, not even one from SetBarrier. If c has other unsent
// output, or gets some in this turn, it behaves like QueueAfter with 0.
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

// QueueShared makes s.Bytes()[off:] the next output of c. It takes over the caller's reference to s.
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
	barrier := max(l.holds.barrier, l.srv.barriers.askGuard()) // before passedFor, as in holdBack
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

// flushed is called after a flush of c. It lists c if output is held back, completes a CloseAfterFlush, and calls
// Handler.Backlog or Handler.Drained.
func (l *Loop) flushed(c *Conn) {
	if c.out != nil {
		if c.out.Held() && !c.is(isHeld) {
			l.addHeld(c)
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
		if c.is(isClosing) && c.out != nil {
			l.freeQueue(c) // the connections that are flushed next can use this memory
		}
	}
}

func (l *Loop) freeQueue(c *Conn) {
	c.out.Free()
	c.out = nil
}
