package netio

import (
	"errors"
	"math"
	"sync/atomic"
	"syscall"
	"unsafe"

	"sigrun/internal/net/netio/outq"
)

// State bits of a Conn.
const (
	isPaused     = 1 << iota // the handler wants no input
	isAgain                  // in Loop.again: has input that wants another Tick
	isReady                  // in Loop.ready
	isDirty                  // in Loop.dirty
	isHeld                   // in Loop.holds
	isFlushing               // closes once its output is gone
	isClosing                // in Loop.closing or gone
	isBacklogged             // Backlog was called, Drained is due
	isWaiting                // waits for the socket to take more output
	isWritable               // the socket may take more output
	isReadOff                // input is not polled
	isHalf                   // the peer has closed its sending side
	inCarry                  // In is a view of carry, not of the arena
	isAcking                 // this turn's output acknowledges a write; see Promise
	isSuspended              // is not read, and stays open if the peer closes; see Suspend
	isThrottled              // paused until its output has left; see Throttle
	isDetached               // owned by a slow Tick that has detached from the loop
	isGuarded                // this turn's output needs the default barrier; see Server.SetGuard
	isExempt                 // this turn's output needs no barrier, unless isGuarded is set too
	isInheriting             // the socket inherited the listener's keep-alive options
	isSparing                // the socket takes little more than it can send; see epollLoop.spare
	isMedium                 // the last unfinished request had mediumMin to mediumMax bytes
)

// Conn is a connection. Its methods and fields belong to the goroutine that runs
// its loop, except for ID, User's initial value, Loop, Post, Gone and the addresses of its Socket.
type Conn struct {
	// In is the unconsumed input, valid until the turn ends. It is empty outside
	// Handler.Tick.
	In []byte
	// User holds the handler's per-connection state.
	User any
	// ID is unique within the Server, and never 0.
	ID uint64

	loop   atomic.Pointer[Loop]
	mail   stack
	carry  []byte      // input kept between turns, from carryAt on
	large  *largeInput // nil before the first large request
	out    *outq.Queue // nil when there is nothing but arena output
	net    *netLink
	tls    *secure // TLS with the epoll driver, else nil
	peer   peer
	failed error // the error to pass to Handler.Closed

	// want is the number of bytes that In must have before the next Tick. After CloseAfterFlush, it is the number of
	// unsent bytes at the last check for a stalled peer.
	want             int
	carryAt          int    // consumed bytes at the front of carry
	outStart         uint64 // queue position at which this turn's output begins
	pausedInputLimit int32  // limit on input bytes buffered while paused
	fd               int32  // -1 with the net driver
	slot             int32  // index in Loop.conns; -1 while on no loop
	first            int32  // index in Loop.segs of this turn's first output segment, or -1
	last             int32  // index of the last segment; valid if first >= 0
	seen             uint32 // Loop.epoch of the last input
	term             uint32 // lease term of the oldest unsent write acknowledgement
	generation       uint32 // barriers.generation when opened; see Server.Revoke
	state            uint32
	subscriber       atomic.Bool // see MarkSubscriber
	gone             atomic.Bool
}

func (c *Conn) is(bits uint32) bool { return c.state&bits != 0 }

// Loop returns the loop that serves c. Any goroutine may call it, but outside that loop the result may be stale,
// because connections move.
func (c *Conn) Loop() *Loop { return c.loop.Load() }

// Discard consumes the first n bytes of In.
func (c *Conn) Discard(n int) { c.In = c.In[n:] }

// Promise marks c's output of this turn as acknowledging a write. A barrier then holds
// it until the final release, even if Server.ReleaseReads lets other output go. It also needs
// the lease; see Server.SetLease.
func (c *Conn) Promise() {
	if !c.owesPromise() {
		c.term = c.Lease().Term()
	}
	if !c.is(isAcking) {
		c.state |= isAcking
		l := c.Loop()
		l.promising = append(l.promising, c)
	}
}

// Lease returns the lease of c's server. Any goroutine may ask.
func (c *Conn) Lease() *Lease { return &c.Loop().srv.barriers.lease }

// owesPromise reports whether c has a write acknowledgement that has yet to pass its barrier and the lease check.
func (c *Conn) owesPromise() bool { return c.is(isAcking) || c.out != nil && c.out.HoldsPromise() }

// revoked reports whether c has an unsent write acknowledgement from an earlier term of the lease.
func (c *Conn) revoked() bool { return c.owesPromise() && c.term != c.Lease().Term() }

// Closing reports whether c is closed, or will be as soon as its output is sent.
func (c *Conn) Closing() bool { return c.is(isClosing | isFlushing) }

// Closed reports whether c has been closed. Further output is dropped.
func (c *Conn) Closed() bool { return c.is(isClosing) }

// Pending returns the number of unsent output bytes outside this turn's arena.
func (c *Conn) Pending() int {
	n := 0
	if c.out != nil {
		n = c.out.Len()
	}
	if c.net != nil {
		n += int(c.net.unsent.Load())
	}
	return n + c.tls.unsent()
}

// InputBytes is the number of input bytes that were kept from earlier turns.
func (c *Conn) InputBytes() int { return len(c.carry) - c.carryAt }

// Memory returns about how many bytes c occupies, including its buffers, and how many bytes of
// output it may share with other connections.
func (c *Conn) Memory() (own, shared int) {
	if c.out != nil {
		own, shared = c.out.Size()
	}
	own += c.IdleMemory() + min(cap(c.carry), max(len(c.carry), carrySlack))
	if c.net != nil {
		own += int(c.net.unsent.Load())
	}
	return own + c.tls.buffered(), shared
}

// IdleMemory returns about how many bytes c occupies without any input or output.
func (c *Conn) IdleMemory() int {
	if c.tls != nil {
		return int(unsafe.Sizeof(*c)) + tlsMemory
	}
	return int(unsafe.Sizeof(*c))
}

// Write queues a copy of b behind all output that c has. It may be called whenever
// c's loop runs the handler. It is sent when the turn ends.
func (c *Conn) Write(b []byte) {
	if len(b) == 0 || c.is(isClosing) {
		return
	}
	l := c.Loop()
	l.touch(c)
	l.holds.guard(c)
	l.spill(c, 0)
	l.queueOf(c).Append(b)
}

// Post passes m to Handler.Message on c's loop. Messages to c keep their order, even if c moves
// between loops. Any goroutine may call it. If c is closed, Post returns false and drops m. m is
// also dropped if c closes before it is delivered.
func (c *Conn) Post(m any) bool {
	n := inboxEntryPool.Get().(*inboxEntry)
	n.msg = m
	taken, first := c.mail.push(n)
	if taken && first {
		c.Loop().postMail(c)
	}
	return taken
}

// Pause stops input: no Tick is called for c until Resume. The loop still reads and buffers up to
// most bytes, so that it notices when the peer disconnects, but not while memory is short.
func (c *Conn) Pause(most int) {
	c.state |= isPaused
	c.pausedInputLimit = int32(min(most, math.MaxInt32))
}

// Throttle is like Pause, for a peer that has to read its output first. Such a peer may not read before it has sent
// all its input, so the loop goes on reading until memory is exhausted. If the input ends, c stays open as after
// Suspend.
func (c *Conn) Throttle(most int) {
	c.Pause(most)
	c.state |= isThrottled
}

// MarkSubscriber says that c gets messages which are sent to many connections at once. Moving such connections to
// another loop copies the pending messages for each of them, so they do not move while a memory limit is enforced.
// Any goroutine may call it.
func (c *Conn) MarkSubscriber() { c.subscriber.Store(true) }

// Stalled reports whether the socket takes no more of c's output.
func (c *Conn) Stalled() bool { return c.is(isWaiting) }

// Suspend is like Pause, but the loop reads nothing until Resume and keeps c open if the peer closes it. Use it for a
// request that must run even if its client disconnects.
func (c *Conn) Suspend() {
	c.Pause(0)
	c.suspend()
}

func (c *Conn) suspend() {
	c.state |= isSuspended
	if c.is(isReadOff) {
		c.Loop().drv.poll(c)
	}
}

// outlives reports whether c stays open after a write has failed with err. A client may send requests and leave
// without reading the replies. Its requests that have not run yet must still run, so c stays open and their output is
// dropped.
func (c *Conn) outlives(err error) bool {
	peerHasGone := errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)
	return peerHasGone && c.is(isAgain|isSuspended|isThrottled)
}

// Gone reports whether c was closed, or its peer has ended the input while c was suspended or
// detached. Any goroutine may ask.
func (c *Conn) Gone() bool { return c.gone.Load() }

// Paused reports whether c is paused.
func (c *Conn) Paused() bool { return c.is(isPaused) }

// Resume ends Pause. If c has unconsumed input, the next turn calls Tick for it even if no more
// arrives. That also works if c was not paused.
func (c *Conn) Resume() {
	if c.is(isClosing) {
		return
	}
	c.state &^= isPaused | isThrottled
	mayHaveInput := c.is(isSuspended) || len(c.In) > 0 || c.carry != nil
	if mayHaveInput {
		c.Loop().offerAgain(c)
	}
	c.listen()
}

// listen ends a suspension and resumes polling c for input.
func (c *Conn) listen() {
	c.state &^= isSuspended
	if c.is(isReadOff) && !c.is(isHalf) {
		c.state &^= isReadOff
		c.Loop().drv.poll(c)
	}
}

// Want delays the next Tick for c until In has n bytes, counted from the first unconsumed one.
// Another call replaces n, and 0 cancels it. Memory grows only as the bytes arrive.
func (c *Conn) Want(n int) {
	if !c.is(isFlushing) {
		c.want = n
	}
	if mediumMin <= n && n <= mediumMax {
		c.state |= isMedium
	} else if n > 0 {
		c.state &^= isMedium
	}
}

// CloseAfterFlush closes c as soon as all its output has been sent, with a nil
// error. Until then it may still be written to, but Tick is not called any more. A
// peer that takes nothing for some 10 s is cut off with ErrStale. Further input is
// discarded, even after Closed, so that no reset destroys output that is on its way.
func (c *Conn) CloseAfterFlush() {
	if c.is(isClosing) {
		return
	}
	c.state |= isFlushing
	c.want = 0
	c.Loop().touch(c)
	if !c.is(isSuspended) {
		c.listen() // keep reading: the peer may not read until it has finished sending
	}
}

// Close closes c at the end of the turn and drops what is unsent. err is passed to
// Handler.Closed; the first error wins.
func (c *Conn) Close(err error) {
	if c.is(isClosing) {
		return
	}
	c.state |= isClosing
	c.failed = err
	c.gone.Store(true)
	l := c.Loop()
	l.closing = append(l.closing, c)
}
