package netio

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/bigbuf"
)

const (
	// closeTimeout is how long a closing connection waits for a peer that reads none of its output.
	closeTimeout = 10 * time.Second
	// lingerTime is how long a peer has to be silent before a graceful close lets go of the socket.
	lingerTime = 500 * time.Millisecond
	// promiseTime is how long an unsent write acknowledgement may block a connection after the disk has failed.
	promiseTime = time.Second
	// trimEvery is how often idle buffers go back to the system.
	trimEvery = time.Second
)

// cron calls the handler's Cron, ends connections that are stuck, and returns memory that a
// burst has left.
func (l *Loop) cron() {
	l.srv.handler.Cron(l)
	now := l.srv.opts.Clock.Mono()
	l.endUnkeptPromises(now)
	l.advanceReadLimiter()
	// Output that was queued earlier in this turn stays in Out until the turn ends.
	if now >= l.trimAt && len(l.segs) == 0 && len(l.Out) == 0 {
		l.trimAt = now.Add(trimEvery)
		l.Out = l.arena.Shrink(l.Out)
		if l.Index == 0 {
			bigbuf.Trim()
		}
	}
	if now >= l.staleAt {
		l.staleAt = now.Add(closeTimeout)
		l.endStalledCloses()
	}
}

// endUnkeptPromises closes connections that are blocked by a write acknowledgement that ReleaseReads skipped at least
// promiseTime ago, or that belongs to an earlier lease term. Neither that reply nor an error would be true, and later
// replies cannot overtake it. Closing tells the client that the outcome is unknown.
func (l *Loop) endUnkeptPromises(now clock.Mono) {
	p := l.srv.barriers.passed()
	for _, c := range l.holds.conns {
		switch {
		case c.revoked():
			c.Close(ErrRevoked)
		case c.out != nil && c.out.Overdue(p, now, promiseTime):
			c.Close(ErrUnkept)
		}
	}
}

// endStalledCloses cuts off the closing connections whose peer has read nothing since the last
// call. Otherwise they could stay forever.
func (l *Loop) endStalledCloses() {
	l.Conns(func(c *Conn) bool {
		if c.is(isFlushing) && !c.is(isHeld) {
			if left := c.Pending(); left == c.want {
				c.Close(ErrStale)
			} else {
				c.want = left
			}
		}
		return true
	})
}
