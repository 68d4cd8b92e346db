// Package handshake keeps the TLS handshakes of new clients from delaying the connected ones.
//
// A handshake costs as much CPU time as a hundred commands, or a thousand with RSA keys, and clients tend to reconnect
// all at once. On an event loop, such a burst would stall every command for seconds. A goroutine for each handshake is
// not enough either, because thousands of them would compete with the loops for the CPUs. And with a plain semaphore
// around each handshake, a few silent peers could lock all others out.
//
// So a handshake runs on its own goroutine, but needs one of a few turns to compute. It gives the turn up whenever it
// reads or writes. The time that it waits for a turn does not count against the peer's deadline.
//
// Silent peers still hold descriptors. When those run out, or too many handshakes are in progress, the oldest are
// aborted, since they are the least likely to finish.
package handshake

import (
	"cmp"
	"container/list"
	"crypto/tls"
	"errors"
	"io"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// maxPending bounds the handshakes in progress.
const maxPending = 4096

// ErrCrowded ends a handshake that is aborted to make room for others.
var ErrCrowded = errors.New("too many TLS handshakes at the same time")

// Socket is what a handshake needs of a connection. *os.File and net.Conn implement it.
type Socket interface {
	io.ReadWriteCloser
	SetDeadline(t time.Time) error
}

// Limiter keeps track of the handshakes of one server. Any goroutine may use it.
type Limiter struct {
	turns lifoSemaphore

	mu      sync.Mutex
	pending list.List // *Conn values, oldest first
	closed  error     // the argument of Close
}

// NewLimiter returns a Limiter that lets n handshakes compute at the same time.
func NewLimiter(clk clock.Clock, n int) *Limiter {
	return &Limiter{turns: lifoSemaphore{clk: clk, free: n}}
}

// Run performs the handshake of tc, which must read and write through c. The peer has timeout for it, not counting the
// waits for a turn. After an error the caller closes the socket.
func (l *Limiter) Run(c *Conn, tc *tls.Conn, timeout time.Duration) error {
	c.turns, c.deadline = &l.turns, clock.Deadline(timeout)
	defer func() { c.turns = nil }()
	return l.track(c, func() error {
		if !c.enter() {
			return ErrCrowded
		}
		defer c.leave()
		return tc.Handshake()
	})
}

// Exchange calls f, a cheap exchange over sock that precedes the first request. It needs no turn, but it times out and
// can be aborted like a handshake.
func (l *Limiter) Exchange(sock Socket, timeout time.Duration, f func() error) error {
	if err := sock.SetDeadline(clock.Deadline(timeout)); err != nil {
		return err
	}
	return l.track(&Conn{Socket: sock}, f)
}

// track calls f while c can be aborted, and clears the deadline if f succeeds.
func (l *Limiter) track(c *Conn, f func() error) error {
	l.add(c)
	err := f()
	aborted := l.remove(c)
	// The reason for an abort says more than the failed read that it has caused.
	if err := cmp.Or(aborted, err); err != nil {
		return err
	}
	return c.SetDeadline(time.Time{})
}

func (l *Limiter) add(c *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.at, c.quit = l.pending.PushBack(c), make(chan struct{})
	switch {
	case l.closed != nil:
		l.abortOldest(l.closed) // aborts c, since Close has emptied the list
	case l.pending.Len() > maxPending:
		l.abortOldest(ErrCrowded)
	}
}

// remove forgets c, and returns why it was aborted, if it was.
func (l *Limiter) remove(c *Conn) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.aborted == nil {
		l.pending.Remove(c.at)
	}
	return c.aborted
}

// abortOldest ends a handshake, whether it waits for a turn or for its peer. The caller holds mu.
func (l *Limiter) abortOldest(why error) {
	c := l.pending.Remove(l.pending.Front()).(*Conn)
	c.aborted = why
	close(c.quit)
	_ = c.Close() // the descriptor is released even after an error
}

// Len returns the number of handshakes in progress.
func (l *Limiter) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pending.Len()
}

// MakeRoom aborts the oldest n handshakes with ErrCrowded, to free their descriptors.
func (l *Limiter) MakeRoom(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for range min(n, l.pending.Len()) {
		l.abortOldest(ErrCrowded)
	}
}

// Close aborts all handshakes, including future ones, with an error that must not be nil.
func (l *Limiter) Close(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = why
	for l.pending.Len() > 0 {
		l.abortOldest(why)
	}
}

// Conn wraps the socket of one handshake. During Limiter.Run it releases the limiter's semaphore around each read and
// write. Afterwards it passes them straight through.
type Conn struct {
	Socket

	turns    *lifoSemaphore // nil outside Run
	hasTurn  bool
	deadline time.Time

	at      *list.Element // this handshake's element in Limiter.pending
	aborted error         // guarded by Limiter.mu
	quit    chan struct{} // closed by an abort
}

// Read reads from the peer.
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.withoutTurn(c.Socket.Read, b)
	if c.turns != nil {
		// Nothing answers the client's last message. A client without TCP_NODELAY would hold
		// back its first command until the delayed acknowledgement, 40 ms later.
		acknowledge(c.Socket)
	}
	return n, err
}

// Write writes to the peer, which may be slow to read.
func (c *Conn) Write(b []byte) (int, error) { return c.withoutTurn(c.Socket.Write, b) }

func (c *Conn) withoutTurn(call func(b []byte) (int, error), b []byte) (int, error) {
	if c.turns == nil {
		return call(b)
	}
	c.leave()
	n, err := call(b)
	if !c.enter() {
		return 0, ErrCrowded
	}
	return n, err
}

// enter waits for a turn, and extends the peer's deadline by the time that took. It fails if c is aborted meanwhile.
func (c *Conn) enter() bool {
	began := c.turns.clk.Mono()
	c.hasTurn = c.turns.enter(c.quit)
	if c.hasTurn {
		c.deadline = c.deadline.Add(c.turns.clk.Mono().Sub(began))
		_ = c.SetDeadline(c.deadline) // every socket used here supports deadlines
	}
	return c.hasTurn
}

func (c *Conn) leave() {
	if c.hasTurn {
		c.hasTurn = false
		c.turns.leave()
	}
}
