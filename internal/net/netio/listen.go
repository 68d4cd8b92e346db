package netio

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"
)

// ListenOptions are the settings of one listener.
type ListenOptions struct {
	// Backlog is the length of the kernel's queue of connections that wait to be
	// accepted; by default 511. The system may cut it.
	Backlog int
	// KeepAlive is the probing interval of accepted TCP connections, as for
	// Conn.SetKeepAlive; 0 for none.
	KeepAlive time.Duration
	// Perm is the mode of a Unix socket; 0 leaves it to the umask. The socket has it
	// before the first client can connect.
	Perm uint32
	// Group is the group id that a Unix socket is given; nil leaves it.
	Group *int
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

// Listener is a place where connections arrive.
type Listener struct {
	srv     *Server
	network string // tcp4, tcp6, unix or net
	addr    string
	opts    ListenOptions
	fd      int          // with the epoll driver, else -1
	ln      net.Listener // with the net driver, else nil
	direct  route        // of the connections that have no Origin
	stopped atomic.Bool
	// removeFile is nil if there is no file, or if closing ln removes it.
	removeFile func()
}

// Addr is where it listens: "127.0.0.1:6379" with the port that was really chosen,
// or a Unix socket's path.
func (ln *Listener) Addr() string { return ln.addr }

// Port is the TCP port, 0 for others.
func (ln *Listener) Port() int {
	if a, err := net.ResolveTCPAddr("tcp", ln.addr); ln.network != "unix" && err == nil {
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

// diversion returns who takes the connection that has just been accepted, or nil if the server does.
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
		_ = t.SetKeepAliveConfig(keepAliveConfig(ln.opts.KeepAlive))
	}
}

// RemoveFile removes the file of a Unix socket, unless it is gone or has been replaced. Any
// goroutine may call it.
func (ln *Listener) RemoveFile() {
	if ln.removeFile != nil {
		ln.removeFile()
	}
}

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

// Listen opens a listener; connections are accepted once the server runs. network is "tcp4", "tcp6"
// (IPv6 only) or "unix". addr is "host:port", where an empty host means all addresses and port 0
// any free one, or a path; a socket at that path is replaced, unless a process listens on it. The
// error wraps the system's.
func (s *Server) Listen(network, addr string, o ListenOptions) (*Listener, error) {
	if o.Backlog <= 0 {
		o.Backlog = 511
	}
	ln := &Listener{srv: s, network: network, addr: addr, opts: o, fd: -1}
	err := errors.ErrUnsupported
	if network == "tcp4" || network == "tcp6" || network == "unix" {
		err = ln.open(s.opts.Driver)
	}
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
	if ln.ln != nil {
		ln.srv.wg.Go(ln.acceptNet)
		return
	}
	ln.beginEpoll()
}

// stop ends listening for good.
func (ln *Listener) stop() {
	ln.stopped.Store(true)
	ln.RemoveFile()
	if ln.ln != nil {
		_ = ln.ln.Close() // nothing can be done about an error
	} else {
		ln.stopEpoll()
	}
}
