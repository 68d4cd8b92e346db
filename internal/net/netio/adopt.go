package netio

import (
	"cmp"
	"crypto/tls"
	"io"
	"net"
	"syscall"
	"time"

	"sigrun/internal/base/clock"
)

// AdoptOptions are the settings of Server.Adopt.
type AdoptOptions struct {
	// Listener is what Socket.Listener reports; it may be nil. Its keep-alive applies. So does its TLS
	// configuration, unless TLS is set or the connection is a *tls.Conn already.
	Listener *Listener
	// TLS, unless nil, is the configuration for the server's side of a handshake.
	TLS *tls.Config
	// Preamble, unless nil, runs after the handshake. It may read and write the decrypted stream, and
	// block, but must not read beyond its own bytes. It may return a nil Origin.
	Preamble func(rw io.ReadWriter) (*Origin, error)
	// PreambleTime bounds the reads and writes of Preamble; by default Options.HandshakeTime.
	PreambleTime time.Duration
}

// Adopt serves nc, from which nothing may have been read ahead. A *net.TCPConn joins the loops that
// serve sockets, as if it had been accepted. Other kinds are served as by Attach.
//
// Adopt owns nc in every case. It blocks during the handshake and the preamble, and returns their
// error without calling Options.HandshakeFailed. No handler may call it.
func (s *Server) Adopt(nc net.Conn, o AdoptOptions) error {
	_ = nc.SetDeadline(time.Time{}) // the first read reports a broken connection
	o.Listener.tune(nc)
	if tcp, ok := nc.(*net.TCPConn); ok && s.opts.Driver == DriverEpoll {
		return adoption{s, o}.toEpollLoop(tcp, remoteOf(nc))
	}
	return adoption{s, o}.toNetLoop(nc)
}

// adoption takes a connection through its handshake and preamble to a loop.
type adoption struct {
	srv *Server
	AdoptOptions
}

// rawSocket is a socket of Go's poller whose descriptor can be reached.
type rawSocket interface {
	socket
	syscall.Conn
}

// config reports whether sock needs a handshake, and returns its configuration.
func (a adoption) config(sock socket) (config *tls.Config, needed bool) {
	if a.TLS != nil {
		return a.TLS, true
	}
	if _, secured := sock.(*tls.Conn); secured {
		return nil, false
	}
	return a.Listener.TLS(), a.Listener.usesTLS()
}

// toNetLoop serves nc with the net driver, or closes it.
func (a adoption) toNetLoop(nc net.Conn) (err error) {
	stream := nc
	if config, needed := a.config(nc); needed {
		h := &netHandshake{Conn: nc}
		h.socket = nc
		tc := tls.Server(h, config)
		stream, err = tc, a.srv.shake(&h.handshake, tc)
	}
	var origin *Origin
	if err == nil {
		origin, err = a.preamble(beneath(nc), stream)
	}
	if err != nil {
		_ = beneath(nc).Close() // the first error matters
		return err
	}
	return a.srv.attach(stream, peerOf(a.Listener, remoteOf(nc), origin))
}

// preamble runs the preamble, if there is one, over stream, which sock carries.
func (a adoption) preamble(sock socket, stream io.ReadWriter) (*Origin, error) {
	if a.Preamble == nil {
		return nil, nil
	}
	if err := sock.SetDeadline(clock.Deadline(cmp.Or(a.PreambleTime, a.srv.opts.HandshakeTime))); err != nil {
		return nil, err
	}
	// It needs no turn, but ends like a handshake when the server closes or descriptors run out.
	h := &handshake{socket: sock}
	a.srv.shakes.add(h)
	origin, err := a.Preamble(stream)
	if err = cmp.Or(a.srv.shakes.remove(h), err); err != nil {
		return nil, err
	}
	return origin, sock.SetDeadline(time.Time{})
}
