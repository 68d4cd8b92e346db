package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
	"sigrun/internal/sys/logs"
)

// Serve accepts connections from ln in the background. It owns ln.
func (t *Transport) Serve(ln net.Listener) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		_ = ln.Close() // the transport is closed, so the error is of no use
		return
	}
	t.listeners = append(t.listeners, ln)
	t.others.Go(func() { t.acceptAll(ln) })
}

func (t *Transport) acceptAll(ln net.Listener) {
	for t.ctx.Err() == nil {
		nc, err := peer.Accept(ln, func(err error) {
			t.opts.Logf(logs.Warning, "Error accepting a connection on the quorum port: %v", err)
		})
		if err != nil {
			return
		}
		admit := t.unauthenticated.Add(nc)
		t.others.Go(func() { t.serve(nc, admit) })
	}
}

// serve takes care of an accepted connection. admit takes it out of t.strangers.
func (t *Transport) serve(nc net.Conn, admit func() bool) {
	detach := context.AfterFunc(t.presentEpoch(), func() { _ = nc.Close() })
	k, err := readPrefix(nc)
	var config *tls.Config
	if err == nil {
		config, err = t.serverConfig(k)
	}
	if err == nil && k == kindPipe && admit() && detach() {
		t.opts.Handler.Pipe(nc, config)
		return
	}
	if err == nil && k != kindPipe {
		err = t.serveMember(nc, k, config, admit)
	}
	admit()
	detach()
	_ = nc.Close() // an error changes nothing now

	level := logs.Verbose
	if errors.Is(err, errMalformed) { // only an authenticated member can cause this error
		level = logs.Warning
	}
	if err != nil {
		t.opts.Logf(level, "Closed the connection from %s to the quorum port: %v", nc.RemoteAddr(), err)
	}
}

// serveMember makes the handshake, and serves the connection until it ends.
func (t *Transport) serveMember(nc net.Conn, k kind, config *tls.Config, admit func() bool) error {
	socket := &hookedConn{Conn: nc}
	conn := tls.Server(socket, config)
	if err := conn.Handshake(); err != nil {
		return err
	}
	if !admit() {
		return net.ErrClosed
	}
	switch k {
	case kindMessages:
		return t.receiveMessages(conn, socket)
	case kindSnapshot:
		return t.receiveSnapshot(conn, nc)
	}
	return t.answerProbe(conn)
}

// answerProbe sends this server's Hello. It pads the frame to a full packet, so that a probe also fails on a network
// that drops large packets.
func (t *Transport) answerProbe(conn net.Conn) error {
	frame, err := appendPaddedJSON(nil, frameHello, t.opts.Handler.Hello())
	if err != nil {
		return err
	}
	_ = conn.SetDeadline(clock.Deadline(t.opts.Timeout)) // the write reports a broken connection
	_, err = conn.Write(frame)
	return err
}
