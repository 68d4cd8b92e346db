package netio

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"sigrun/internal/sys/sockets"
)

// ListenOptions are the settings of one listener.
type ListenOptions struct {
	sockets.Options
	// TLS, unless nil, returns the configuration for each handshake. The handler sees a connection
	// only after its handshake has succeeded.
	TLS func() *tls.Config
	// Divert, unless nil, is asked about each accepted connection before any handshake. It runs on the
	// accepting loop and must not block. If it returns nil, the connection is served as usual.
	// Otherwise the result is called on a new goroutine, for which Server.Close does not wait. It owns
	// nc, which for TCP is a *net.TCPConn with the usual socket options.
	Divert func() func(nc net.Conn, ln *Listener)
	// Tag is for the handler to tell listeners apart; see Listener.Tag.
	Tag int
}

// Listener is a listening socket of a Server.
type Listener struct {
	srv     *Server
	sock    *sockets.Listener // has Fd with the epoll driver, and Net with the net driver
	opts    ListenOptions
	direct  route // shared by all connections that are not relayed
	stopped atomic.Bool
}

// Addr returns the listening address: "127.0.0.1:6379" with the port actually bound, or a Unix socket's path.
func (ln *Listener) Addr() string { return ln.sock.Addr }

// Port is the TCP port, 0 for others.
func (ln *Listener) Port() int {
	if a, err := net.ResolveTCPAddr("tcp", ln.sock.Addr); ln.sock.Network != "unix" && err == nil {
		return a.Port
	}
	return 0
}

// Tag is ListenOptions.Tag, or 0 if ln is nil.
func (ln *Listener) Tag() int {
	if ln == nil {
		return 0
	}
	return ln.opts.Tag
}

// TLS returns the configuration for the next handshake, or nil if ln is nil or does not use TLS.
func (ln *Listener) TLS() *tls.Config {
	if !ln.usesTLS() {
		return nil
	}
	return ln.opts.TLS()
}

func (ln *Listener) usesTLS() bool { return ln != nil && ln.opts.TLS != nil }

// diversion returns the function that takes over a newly accepted connection, or nil if the server should serve it.
func (ln *Listener) diversion() func(nc net.Conn, ln *Listener) {
	if ln.opts.Divert == nil {
		return nil
	}
	return ln.opts.Divert()
}

// tune gives a TCP connection the options of ln, in place of those that package net has set. ln may
// be nil.
func (ln *Listener) tune(nc net.Conn) {
	t, ok := nc.(*net.TCPConn)
	if !ok {
		return
	}
	_ = t.SetNoDelay(true) // the first read reports a broken connection
	if ln != nil {
		_ = t.SetKeepAliveConfig(sockets.KeepAliveConfig(ln.opts.KeepAlive))
	}
}

// RemoveFile removes the file of a Unix socket, for a process that exits without Close. Any goroutine may call it.
func (ln *Listener) RemoveFile() { ln.sock.RemoveFile() }

// Close stops listening. Connections stay. A Unix socket's file is removed.
func (ln *Listener) Close() error {
	s := ln.srv
	s.mu.Lock()
	at := slices.Index(s.listeners, ln)
	if at < 0 {
		s.mu.Unlock()
		return net.ErrClosed
	}
	s.listeners = slices.Delete(s.listeners, at, at+1)
	s.mu.Unlock()
	ln.stop()
	return nil
}

// Listen opens a listener; connections are accepted once the server runs. See sockets.Listen for network and addr. The
// error wraps the system's.
func (s *Server) Listen(network, addr string, o ListenOptions) (*Listener, error) {
	sock, err := sockets.Listen(network, addr, o.Options, s.opts.Driver == DriverEpoll)
	ln := &Listener{srv: s, sock: sock, opts: o}
	if err == nil {
		err = s.addListener(ln)
	}
	if err != nil {
		return nil, fmt.Errorf("listening on %s %s: %w", network, addr, err)
	}
	return ln, nil
}

// addListener takes ln over, or closes it if the server is closed.
func (s *Server) addListener(ln *Listener) error {
	ln.direct.ln = ln
	s.mu.Lock()
	err := ErrServerClosed
	if !s.closed {
		err = nil
		s.listeners = append(s.listeners, ln)
		if s.started {
			ln.begin()
		}
	}
	s.mu.Unlock()
	if err != nil {
		ln.stop()
	}
	return err
}

// begin starts accepting. The server's mu is held.
func (ln *Listener) begin() {
	if ln.sock.Net != nil {
		ln.srv.wg.Go(ln.acceptNet)
		return
	}
	ln.beginEpoll()
}

// stop ends listening for good.
func (ln *Listener) stop() {
	ln.stopped.Store(true)
	ln.RemoveFile()
	if ln.sock.Net != nil {
		_ = ln.sock.Net.Close() // nothing can be done about an error
	} else {
		ln.stopEpoll()
	}
}
