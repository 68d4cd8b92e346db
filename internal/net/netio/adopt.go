package netio

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"sigrun/internal/net/netio/handshake"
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
	handshake.Socket
	syscall.Conn
}

// config reports whether sock needs a TLS handshake, and returns the configuration to use.
func (a adoption) config(sock handshake.Socket) (config *tls.Config, needed bool) {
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
		shake := &handshake.Conn{Socket: nc}
		tc := tls.Server(&limitedConn{nc, shake}, config)
		stream, err = tc, a.srv.shakes.Run(shake, tc, a.srv.opts.HandshakeTime)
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
func (a adoption) preamble(sock handshake.Socket, stream io.ReadWriter) (origin *Origin, err error) {
	if a.Preamble == nil {
		return nil, nil
	}
	err = a.srv.shakes.Exchange(sock, cmp.Or(a.PreambleTime, a.srv.opts.HandshakeTime), func() (err error) {
		origin, err = a.Preamble(stream)
		return err
	})
	return origin, err
}

// handshakeFailed reports why a handshake failed.
func (s *Server) handshakeFailed(err error, remote, local string) {
	if f := s.opts.HandshakeFailed; f != nil && !errors.Is(err, ErrServerClosed) {
		f(err, remote, local)
	}
}

// limitedConn is a net.Conn whose reads and writes go through a handshake.Conn, for the net driver.
type limitedConn struct {
	net.Conn
	shake *handshake.Conn
}

func (c *limitedConn) Read(b []byte) (int, error)  { return c.shake.Read(b) }
func (c *limitedConn) Write(b []byte) (int, error) { return c.shake.Write(b) }

// beneath returns the connection under nc's TLS layer, or nc if it has none.
func beneath(nc net.Conn) net.Conn {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	if h, ok := nc.(*limitedConn); ok {
		nc = h.Conn
	}
	return withoutForwardable(nc)
}
