package sim

import (
	"errors"
	"io"
	"slices"
	"time"
)

// ErrReset is the end of a connection that broke.
var ErrReset = errors.New("connection reset")

const (
	// Window is how many unread bytes a connection takes before its sender has to wait.
	Window = 1024
	// KeepAlive is how long a silent host takes to notice that the other end has lost power.
	KeepAlive = 30 * time.Second

	latency     = 4 * time.Millisecond // the most that a healthy segment takes
	slowLatency = 400 * time.Millisecond
	slowSegment = 48 // bytes
)

// Conn is one end of a connection like TCP's. Bytes arrive in order, in segments of random
// size. Each segment has a random delay, so connections overtake each other.
type Conn struct {
	// Ready runs in the host's process when input or an error has arrived, and when all
	// output has left. It never runs after Close or Abort.
	Ready func()
	// Received and Sent count the bytes that have arrived here and at the other end.
	Received, Sent uint64

	host    *Host
	other   *Conn
	in, out []byte
	err     error
	closed  bool
	sending bool // transmit is scheduled

	frozenUntil, slowUntil time.Duration
}

// Dial connects to another host. done runs later in h's process, with nil if nobody listens.
func (h *Host) Dial(to *Host, done func(c *Conn)) {
	h.After(h.w.UpTo(latency), func() {
		switch wait := h.apartUntil[to] - h.w.now; {
		case wait > 0:
			h.After(wait, func() { h.Dial(to, done) })
		case !to.Up():
			done(nil)
		default:
			near, far := &Conn{host: h}, &Conn{host: to}
			near.other, far.other = far, near
			h.conns = append(h.conns, near)
			to.conns = append(to.conns, far)
			to.After(0, func() {
				to.accept(far)
				far.wake()
			})
			done(near)
		}
	})
}

// Host returns the machine at this end.
func (c *Conn) Host() *Host { return c.host }

// Other returns the other end.
func (c *Conn) Other() *Conn { return c.other }

// Read appends all input to dst. The error says that nothing more will come: io.EOF if the
// other end has closed, or ErrReset.
func (c *Conn) Read(dst []byte) ([]byte, error) {
	dst, c.in = append(dst, c.in...), c.in[:0]
	if c.other.Unsent() > 0 {
		c.other.schedule()
	}
	return dst, c.err
}

// Write queues a copy of b. A connection that has ended ignores it.
func (c *Conn) Write(b []byte) {
	if !c.closed && c.err == nil && len(b) > 0 {
		c.out = append(c.out, b...)
		c.schedule()
	}
}

// Unsent is how many written bytes have yet to arrive.
func (c *Conn) Unsent() int { return len(c.out) }

// Close ends the connection after all output. It may be called again.
func (c *Conn) Close() {
	c.detach()
	c.schedule()
}

// Abort is Close, but only a random part of the unsent output arrives.
func (c *Conn) Abort() {
	c.out = c.out[:c.host.w.Intn(len(c.out)+1)]
	c.Close()
}

// Cut breaks the connection and loses what is under way. This end notices at once, and the
// other end within a second.
func (c *Conn) Cut() {
	c.end(ErrReset)
	c.host.w.After(c.host.w.UpTo(time.Second), func() { c.other.end(ErrReset) })
}

// Freeze holds back the output of this end for d.
func (c *Conn) Freeze(d time.Duration) { c.frozenUntil = c.host.w.now + d }

// Slow makes the output of this end trickle for d.
func (c *Conn) Slow(d time.Duration) { c.slowUntil = c.host.w.now + d }

func (c *Conn) detach() {
	c.closed = true
	c.host.conns = slices.DeleteFunc(c.host.conns, func(o *Conn) bool { return o == c })
}

func (c *Conn) vanish() {
	c.detach()
	c.end(ErrReset)
	c.host.w.After(KeepAlive, func() { c.other.end(ErrReset) })
}

func (c *Conn) end(err error) {
	if c.err == nil {
		c.err, c.out = err, nil
		c.wake()
	}
}

func (c *Conn) wake() {
	c.host.After(0, func() {
		if !c.closed && c.Ready != nil {
			c.Ready()
		}
	})
}

// heldFor is positive while a fault holds back the output.
func (c *Conn) heldFor() time.Duration {
	return max(c.frozenUntil, c.host.apartUntil[c.other.host], c.host.w.now) - c.host.w.now
}

func (c *Conn) schedule() {
	if c.sending {
		return
	}
	w, delay := c.host.w, latency
	if w.now < c.slowUntil {
		delay = slowLatency
	}
	c.sending = true
	w.After(c.heldFor()+w.UpTo(delay), c.transmit)
}

func (c *Conn) transmit() {
	c.sending = false
	switch {
	case c.err != nil || c.other.err != nil:
	case c.heldFor() > 0:
		c.schedule()
	case len(c.out) == 0:
		c.other.end(io.EOF) // only Close schedules without output
	case len(c.other.in) < Window: // or else Read schedules again
		c.deliverSegment()
	}
}

func (c *Conn) deliverSegment() {
	w, to := c.host.w, c.other
	n := min(len(c.out), Window-len(to.in))
	if w.now < c.slowUntil {
		n = min(n, slowSegment)
	}
	if w.OneIn(4) {
		n = 1 + w.Intn(n)
	}
	to.in, c.out = append(to.in, c.out[:n]...), c.out[n:]
	c.Sent += uint64(n)
	to.Received += uint64(n)
	to.wake()
	if len(c.out) > 0 || c.closed {
		c.schedule()
	} else {
		c.wake()
	}
}
