// Package peer opens the connections that a server makes to other servers: to its primary, to the nodes of its
// cluster, to the target of a migration, and from a Sentinel to everything that it watches. It knows TCP and TLS, but
// no protocol above them.
package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"time"
)

// Dialer says how to connect. The zero Dialer opens plain TCP connections and has no time limit. Every connection
// sends TCP keepalive probes, at the default interval of package net.
//
// The fields that are functions stand for settings that may change while the server runs. Each dial calls them anew,
// and any of them may be nil.
type Dialer struct {
	// Source returns the local IP address to connect from. If that is not an IP address, the system
	// chooses one.
	Source func() string
	// Multipath reports whether to try Multipath TCP (RFC 8684).
	Multipath func() bool
	// TLS returns a configuration that the Dialer may change, or nil for plain TCP.
	TLS func() (*tls.Config, error)
	// ServerName is the name that the TLS handshake asks for. The default is the host of the address.
	ServerName string
	// Resolver looks names up. The default is that of the system.
	Resolver *net.Resolver

	ConnectTimeout   time.Duration // for the name lookup and the TCP handshake; 0 means no limit
	HandshakeTimeout time.Duration // for the TLS handshake; 0 means no limit

	// ResetOnClose discards unsent bytes when the connection is closed. Otherwise the system keeps trying to deliver
	// them, and they can arrive minutes later, when a partition heals.
	ResetOnClose bool
}

// Dial connects to addr, which has the form host:port. ctx limits only the attempt; the caller closes the connection.
// Errors of packages net and crypto/tls are returned as they are.
func (d Dialer) Dial(ctx context.Context, addr string) (net.Conn, error) {
	settings, err := d.tlsConfig(addr)
	if err != nil {
		return nil, err
	}
	socket, err := d.connect(ctx, addr)
	if err != nil || settings == nil {
		return socket, err
	}
	return d.handshake(ctx, socket, settings)
}

// Open is like Dial, but the connection closes when ctx ends. That interrupts every read and write on it.
func (d Dialer) Open(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := d.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}

	// Closing a tls.Conn sends an alert first, which can wait for a peer that no longer reads.
	socket := conn
	if secure, ok := conn.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	return conn, nil
}

// tlsConfig returns the configuration for a connection to addr, or nil for plain TCP.
func (d Dialer) tlsConfig(addr string) (*tls.Config, error) {
	if d.TLS == nil {
		return nil, nil
	}
	settings, err := d.TLS()
	if settings == nil || err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(addr) // connect reports a malformed address
	settings.ServerName = cmp.Or(d.ServerName, host)
	return settings, nil
}

func (d Dialer) connect(ctx context.Context, addr string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: d.ConnectTimeout, Resolver: d.Resolver}
	if d.Source != nil {
		if ip := net.ParseIP(d.Source()); ip != nil {
			dialer.LocalAddr = &net.TCPAddr{IP: ip}
		}
	}
	if d.Multipath != nil {
		dialer.SetMultipathTCP(d.Multipath())
	}

	socket, err := dialer.DialContext(ctx, "tcp", addr)
	if err == nil && d.ResetOnClose {
		_ = socket.(*net.TCPConn).SetLinger(0) // fails only if the connection is already broken
	}
	return socket, err
}

// handshake starts TLS on socket. It closes the socket if that fails.
func (d Dialer) handshake(ctx context.Context, socket net.Conn, settings *tls.Config) (net.Conn, error) {
	if d.HandshakeTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.HandshakeTimeout)
		defer cancel()
	}
	secure := tls.Client(socket, settings)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = socket.Close()
		return nil, err
	}
	return secure, nil
}
