package netio

import (
	"crypto/tls"
	"net"
	"net/netip"
	"time"
)

// Origin describes a client whose connection another server relays. It must not change once a
// preamble has returned it.
type Origin struct {
	// Remote is the client's address.
	Remote netip.AddrPort
	// Local is the address that the client has connected to, in the form of Socket.LocalAddr.
	Local string
	// TLS says that the client has connected to the relay with TLS.
	TLS bool
	// Certificate is the client's leaf certificate in DER. It is empty unless the relay has verified it.
	Certificate []byte
	// Via identifies the relay. This package does not interpret it.
	Via uint64
	// Trusted says that the peer is no client, but a server that has proved who it is.
	Trusted bool
	// Resets says that the relay answers the close_notify of TLS with a reset. The epoll driver then waits for that
	// in place of sending a FIN, which would leave the relay's port in TIME_WAIT if its client has closed first.
	Resets bool
	// Login is the identity under which the relay authenticated the client, or "". This package does not interpret it.
	Login string
}

// peer is the other end of a connection.
type peer struct {
	addr netip.AddrPort
	*route
}

// route is how a connection has reached the server. The direct clients of a listener share one.
type route struct {
	ln     *Listener
	origin *Origin
}

// noRoute is the route of direct connections without a listener.
var noRoute route

// peerOf returns the peer at addr, or the one that it relays. ln and origin may be nil.
func peerOf(ln *Listener, addr netip.AddrPort, origin *Origin) peer {
	switch {
	case origin != nil:
		return peer{origin.Remote, &route{ln, origin}}
	case ln != nil:
		return peer{addr, &ln.direct}
	}
	return peer{addr, &noRoute}
}

// remoteOf returns the address of nc's peer, which is valid only for TCP.
func remoteOf(nc net.Conn) netip.AddrPort {
	a, ok := nc.RemoteAddr().(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), a.AddrPort().Port())
}

// Socket is the addresses and the options of a connection. It is a view, which costs nothing to make.
type Socket struct{ c *Conn }

// Socket returns the socket of c.
func (c *Conn) Socket() Socket { return Socket{c} }

// Fd is the file descriptor, or -1 with the net driver. The connection still owns it.
func (s Socket) Fd() int { return int(s.c.fd) }

// Listener is where the connection was accepted, or AdoptOptions.Listener; nil for Server.Attach.
func (s Socket) Listener() *Listener { return s.c.peer.ln }

// Origin is the client for which another server relays the connection, nil for a direct one. Remote,
// RemoteAddr and LocalAddr report its addresses.
func (s Socket) Origin() *Origin { return s.c.peer.origin }

// Remote is the peer's address; not valid for Unix sockets and in-memory connections.
func (s Socket) Remote() netip.AddrPort { return s.c.peer.addr }

// RemoteAddr is the peer's address as CLIENT LIST shows it: "127.0.0.1:4711",
// "[::1]:4711", or "[/path:0]:0" for a Unix socket.
func (s Socket) RemoteAddr() string {
	switch {
	case s.c.peer.addr.IsValid():
		return s.c.peer.addr.String()
	case s.Origin() != nil:
		return ""
	case s.Unix():
		return "[" + s.c.peer.ln.sock.Addr + ":0]:0"
	case s.c.net != nil:
		return s.c.net.nc.RemoteAddr().String()
	}
	return ""
}

// LocalAddr is our end's address in the form of RemoteAddr.
func (s Socket) LocalAddr() string {
	switch {
	case s.Origin() != nil:
		return s.Origin().Local
	case s.Unix():
		return "[" + s.c.peer.ln.sock.Addr + ":0]:0"
	case s.c.net != nil:
		return s.c.net.nc.LocalAddr().String()
	}
	return localAddr(int(s.c.fd))
}

// Unix reports whether the connection came in through a Unix socket.
func (s Socket) Unix() bool { return s.c.peer.ln != nil && s.c.peer.ln.sock.Network == "unix" }

// Coalesce turns TCP_NODELAY off, so the kernel sends fewer and larger packets, later. It
// does nothing for connections that are not TCP.
func (s Socket) Coalesce() error {
	if s.Unix() {
		return nil
	}
	return s.c.Loop().drv.coalesce(s.c)
}

// InitKeepAlive is like SetKeepAlive, but skips the system calls if the socket inherited the same interval from its
// listener. Call it from Handler.Open.
func (s Socket) InitKeepAlive(interval time.Duration) error {
	if s.c.is(isInheriting) && interval == s.c.peer.ln.opts.KeepAlive {
		return nil
	}
	return s.SetKeepAlive(interval)
}

// SetKeepAlive has the kernel probe a silent peer after interval (whole seconds)
// and give it up after about twice that; 0 turns probing off. It does nothing for
// connections that are not TCP.
func (s Socket) SetKeepAlive(interval time.Duration) error {
	if s.Unix() {
		return nil
	}
	return s.c.Loop().drv.keepAlive(s.c, interval)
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
