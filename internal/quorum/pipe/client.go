package pipe

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/sockets"
)

const (
	// retryPause is the delay after a failed attempt to open a pipe to the leader.
	retryPause = 50 * time.Millisecond
	// checkPeriod is how often a waiting connection is checked for a client that has hung up.
	checkPeriod = 250 * time.Millisecond
)

// replyTooMany is the only reply that the router gives itself.
const replyTooMany = "-ERR max number of clients reached\r\n"

// outcome is the result of a client's wait for a leader.
type outcome int

const (
	undecided outcome = iota
	dropped           // the client has gone, or the router closes
	adopted           // this member serves the client itself
	refused           // the client has waited for too long
	relayed           // the leader has accepted a pipe for the client
)

// client is a connection that waits for a leader, until this member serves it or relays it.
type client struct {
	r        *Router
	listener *netio.Listener
	socket   net.Conn
	conn     net.Conn   // socket, or TLS over it
	deadline clock.Mono // when to stop waiting for a leader

	// These fields are set if the outcome is relayed.
	leader     *tls.Conn
	leadership *leadership
}

// divert takes care of a connection that this member could not serve when it arrived.
func (r *Router) divert(nc net.Conn, ln *netio.Listener) {
	if !r.enter() {
		closeSocket(nc)
		return
	}
	defer r.tasks.Done()
	defer context.AfterFunc(r.ctx, func() { closeSocket(nc) })()
	c := &client{r: r, listener: ln, socket: nc, conn: nc, deadline: r.waitEnd()}
	if !r.admit() {
		c.refuse(replyTooMany)
		return
	}

	result := c.wait()
	if result == relayed {
		r.count(-1, +1)
		r.startRelay(netio.Forwardable(c.conn), c.leader, c.leadership)
		return
	}
	r.count(-1, 0)
	switch result {
	case adopted:
		if err := r.opts.Net.Adopt(c.conn, netio.AdoptOptions{Listener: ln}); err != nil {
			c.logFailure(err)
		}
	case refused:
		c.refuse("") // client libraries would take an error reply as final
	default:
		closeSocket(nc)
	}
}

// wait returns once it is clear where the client goes.
func (c *client) wait() outcome {
	timer := clock.NewTimer(checkPeriod)
	defer timer.Stop()
	for {
		v := c.r.view.Load()
		if result := c.try(v); result != undecided {
			return result
		}
		pause := checkPeriod
		if v.relays() {
			pause = retryPause
		}
		timer.Reset(min(pause, timeUntil(c.deadline), timeUntil(v.giveUpAt)))
		select {
		case <-v.outdated:
		case <-timer.C:
		}
	}
}

// try makes one attempt to route the client according to v. It returns undecided if the client has to keep waiting.
func (c *client) try(v *view) outcome {
	overdue := timeUntil(c.deadline) <= 0 // read first, so that a client is not refused just as the router gives up
	switch {
	case v.closed || sockets.AtEnd(c.socket):
		return dropped
	case v.Serving || v.gaveUp():
		return adopted
	case overdue:
		return refused
	case !v.relays():
		return undecided
	case c.r.stopping.Load():
		return dropped
	}

	// The TLS handshake is deferred until now, because if this member serves the client, it is best left to the server.
	if err := c.secure(); err != nil {
		c.logFailure(err)
		return dropped
	}
	leader, err := c.open(v)
	if err != nil {
		c.r.opts.Logf(logs.Verbose, "Cannot relay a client to the leader %s: %v", v.Leader.Addr, err)
		return undecided
	}
	c.leader, c.leadership = leader, v.leadership
	return relayed
}

// secure performs the TLS handshake, if the listener needs one and it has not happened yet. It extends c.deadline by
// the time taken.
func (c *client) secure() error {
	if c.conn != c.socket {
		return nil
	}
	config := c.listener.TLS()
	if config == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.r.handshakeTime)
	defer cancel()
	began := clock.Real.Mono()
	conn := tls.Server(netio.Forwardable(c.socket), config)
	err := conn.HandshakeContext(ctx)
	c.conn = conn
	c.deadline = c.deadline.Add(clock.Real.Mono().Sub(began))
	return err
}

// open opens a pipe to v's leader for this client, and records whether that worked.
func (c *client) open(v *view) (*tls.Conn, error) {
	// An attempt that begins at the last moment still gets a fair chance.
	ctx, cancel := context.WithTimeout(v.leadership.ctx, max(timeUntil(c.deadline), c.r.opts.Timeout/2))
	defer cancel()
	began := clock.Real.Mono()
	leader, err := c.r.openPipe(ctx, v, c.conn)
	c.r.noteAttempt(v, began, err)
	return leader, err
}

// openPipe dials v's leader, sends the preamble for client, and waits until the leader accepts it. client is nil for a
// health check, and the preamble then describes the pipe's own socket.
func (r *Router) openPipe(ctx context.Context, v *view, client net.Conn) (*tls.Conn, error) {
	select {
	case r.dials <- struct{}{}:
		defer func() { <-r.dials }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	leader, err := r.opts.Dial(ctx, v.Leader.Addr)
	if err != nil {
		return nil, err
	}
	if client == nil {
		client = beneath(leader)
	}
	stop := context.AfterFunc(ctx, func() { closeSocket(leader) })
	err = newPreamble(v.Route, client).exchange(leader)
	if !stop() {
		err = ctx.Err()
	}
	if err == nil && v.leadership.over.Load() {
		err = errNotServing
	}
	if err != nil {
		closeSocket(leader)
		return nil, err
	}
	return leader, nil
}

// refuse sends reply, which may be empty, and closes the connection gracefully.
func (c *client) refuse(reply string) {
	defer closeSocket(c.socket)
	defer c.r.refusals.Add(c.socket)()
	if err := c.secure(); err != nil {
		c.logFailure(err)
		return
	}
	if _, err := io.WriteString(c.conn, reply); err == nil {
		closeWrite(c.conn)
		discardInput(c.socket, c.r.lingerTime, func() bool { return true })
	}
}

func (c *client) logFailure(err error) {
	c.r.opts.Logf(logs.Verbose, "Error accepting a client connection: %v (addr=%s laddr=%s)",
		err, c.socket.RemoteAddr(), c.socket.LocalAddr())
}

// timeUntil is how far ahead a time on the monotonic clock lies.
func timeUntil(mono clock.Mono) time.Duration { return mono.Sub(clock.Real.Mono()) }
