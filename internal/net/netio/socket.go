package netio

import (
	"net/netip"
	"time"
)

// Socket is the addresses and the options of a connection. It is a view, which costs nothing to make.
type Socket struct{ c *Conn }

// Socket returns the socket of c.
func (c *Conn) Socket() Socket { return Socket{c} }

// Fd is the file descriptor, or -1 with the net driver. The connection still owns it.
func (s Socket) Fd() int { return int(s.c.fd) }

// Listener is where the connection was accepted, nil for Server.Attach and Server.Serve.
func (s Socket) Listener() *Listener { return s.c.lst }

// Remote is the peer's address; not valid for Unix sockets and in-memory connections.
func (s Socket) Remote() netip.AddrPort { return s.c.remote }

// RemoteAddr is the peer's address as CLIENT LIST shows it: "127.0.0.1:4711",
// "[::1]:4711", or "[/path:0]:0" for a Unix socket.
func (s Socket) RemoteAddr() string {
	switch {
	case s.c.remote.IsValid():
		return s.c.remote.String()
	case s.c.lst != nil && s.c.lst.network == "unix":
		return "[" + s.c.lst.addr + ":0]:0"
	case s.c.net != nil:
		return s.c.net.nc.RemoteAddr().String()
	}
	return ""
}

// LocalAddr is our end's address in the form of RemoteAddr.
func (s Socket) LocalAddr() string {
	switch {
	case s.c.lst != nil && s.c.lst.network == "unix":
		return "[" + s.c.lst.addr + ":0]:0"
	case s.c.net != nil:
		return s.c.net.nc.LocalAddr().String()
	}
	return localAddr(s.c)
}

// Unix reports whether the connection came in through a Unix socket.
func (s Socket) Unix() bool { return s.c.lst != nil && s.c.lst.network == "unix" }

// Coalesce turns TCP_NODELAY off, so the kernel sends fewer and larger packets, later. It
// does nothing for connections that are not TCP.
func (s Socket) Coalesce() error {
	if s.Unix() {
		return nil
	}
	return s.c.Loop().drv.coalesce(s.c)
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
