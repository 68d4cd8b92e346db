package netio

import (
	"container/list"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// handshakesMost bounds the TLS handshakes in progress. Beyond it the oldest is aborted, because
// with so many, most are waiting for a silent peer.
const handshakesMost = 4096

// errCrowded ends a handshake that is aborted to make room for others.
var errCrowded = errors.New("too many TLS handshakes at the same time")

// handshakes are the TLS handshakes in progress, each on a goroutine of its own. Only a few compute
// at the same time, which leaves CPUs to the connected clients. A handshake gives up its turn while
// it waits for its peer.
type handshakes struct {
	turns turnstile

	mu    sync.Mutex
	list  list.List // of *handshake, the oldest in front
	ended bool
}

// handshake is one of them. It is the net.Conn that tls.Conn sees, and gives its
// turn away while it waits for the peer.
type handshake struct {
	socket
	all  *handshakes // nil once it is done
	at   *list.Element
	gone error         // why it was given up; guarded by all.mu
	quit chan struct{} // closed when it is given up
	turn bool          // it may compute
	end  time.Time     // the peer has until then
}

// socket is what a handshake needs of a connection. *os.File and net.Conn implement it.
type socket interface {
	io.ReadWriteCloser
	SetDeadline(t time.Time) error
}

// Read reads from the peer.
func (h *handshake) Read(b []byte) (int, error) {
	n, err := h.wait(h.socket.Read, b)
	if h.all != nil {
		// Nothing answers the client's last message. A client without TCP_NODELAY would hold
		// back its first command until the delayed acknowledgement, 40 ms later.
		acknowledge(h.socket)
	}
	return n, err
}

// wait gives the turn away for as long as the peer takes.
func (h *handshake) wait(call func(b []byte) (int, error), b []byte) (int, error) {
	if h.all == nil {
		return call(b)
	}
	h.leave()
	n, err := call(b)
	if !h.enter() {
		return 0, errCrowded
	}
	return n, err
}

// enter waits for a turn, and extends the peer's deadline by the time that took.
func (h *handshake) enter() bool {
	turns := &h.all.turns
	began := turns.clk.Mono()
	h.turn = turns.enter(h.quit)
	if h.turn {
		h.end = h.end.Add(time.Duration(turns.clk.Mono() - began))
		_ = h.socket.SetDeadline(h.end) // all such sockets have deadlines
	}
	return h.turn
}

func (h *handshake) leave() {
	if h.turn {
		h.turn = false
		h.all.turns.leave()
	}
}

// Write writes to the peer, which may be slow to read.
func (h *handshake) Write(b []byte) (int, error) {
	return h.wait(h.socket.Write, b)
}

// add notes h, and gives up the oldest ones if there are too many.
func (a *handshakes) add(h *handshake) {
	a.mu.Lock()
	defer a.mu.Unlock()
	h.all, h.at, h.quit = a, a.list.PushBack(h), make(chan struct{})
	switch {
	case a.ended:
		h.giveUp(ErrServerClosed)
	case a.list.Len() > handshakesMost:
		a.list.Front().Value.(*handshake).giveUp(errCrowded)
	}
}

// giveUp ends h, whose goroutine sees its next read fail. REQUIRES: all.mu.
func (h *handshake) giveUp(why error) {
	if h.gone == nil {
		h.gone = why
		close(h.quit)
		h.all.list.Remove(h.at)
		_ = h.socket.Close() // whatever it says, the connection is gone
	}
}

// remove forgets h and returns why it was given up, if it was.
func (a *handshakes) remove(h *handshake) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if h.gone == nil {
		a.list.Remove(h.at)
	}
	return h.gone
}

// makeRoom gives up the oldest n handshakes: descriptors have run out.
func (a *handshakes) makeRoom(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for range min(n, a.list.Len()) {
		a.list.Front().Value.(*handshake).giveUp(errCrowded)
	}
}

// end aborts all handshakes, including future ones.
func (a *handshakes) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	for a.list.Len() > 0 {
		a.list.Front().Value.(*handshake).giveUp(ErrServerClosed)
	}
}

// shake performs the handshake of tc, which runs over h.
func (s *Server) shake(h *handshake, tc *tls.Conn) error {
	h.end = clock.Deadline(s.opts.HandshakeTime)
	s.shakes.add(h)
	err := errCrowded
	if h.enter() {
		err = tc.Handshake()
		h.leave()
	}
	if gone := s.shakes.remove(h); gone != nil {
		return gone
	}
	if err == nil {
		err = h.SetDeadline(time.Time{})
	}
	h.all = nil
	return err
}

// handshakeFailed reports why a handshake failed.
func (s *Server) handshakeFailed(err error, remote, local string) {
	if f := s.opts.HandshakeFailed; f != nil && !errors.Is(err, ErrServerClosed) {
		f(err, remote, local)
	}
}

// netHandshake is a handshake as a net.Conn, for the net driver.
type netHandshake struct {
	handshake
	net.Conn
}

func (h *netHandshake) Read(b []byte) (int, error)  { return h.handshake.Read(b) }
func (h *netHandshake) Write(b []byte) (int, error) { return h.handshake.Write(b) }

// Close closes the connection.
func (h *netHandshake) Close() error { return h.Conn.Close() }

// SetDeadline sets the deadline of both directions.
func (h *netHandshake) SetDeadline(t time.Time) error { return h.Conn.SetDeadline(t) }

// beneath returns the connection under nc's TLS layer, or nc if it has none.
func beneath(nc net.Conn) net.Conn {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	if h, ok := nc.(*netHandshake); ok {
		nc = h.Conn
	}
	return nc
}

// TLS returns the negotiated TLS state, or nil if c does not use TLS. It is also nil if c has an
// Origin, because the state is then the relay's. It builds the result on each call, so keep it off hot paths.
func (c *Conn) TLS() *tls.ConnectionState {
	tc := c.tls.conn()
	if c.net != nil {
		tc, _ = c.net.nc.(*tls.Conn)
	}
	if tc == nil || c.peer.origin != nil {
		return nil
	}
	state := tc.ConnectionState()
	return &state
}
