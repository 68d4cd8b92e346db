// Package client is the RESP client that Sigrun's tools share: addresses and URLs, the
// connection options of Valkey's tools, logging in, and replies in RESP2 and RESP3.
//
// A general client library would add to the memory of every idle server, because the server and
// its tools are one binary. It would also hide what the tools must show: the exact type of each
// reply. This client never reconnects or repeats a command by itself.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"strconv"
	"strings"
	"time"
)

// Endpoint says how to reach a server and log in.
type Endpoint struct {
	Addr           string        // host:port, or a path if Unix is set
	Unix           bool          // Addr names a Unix socket
	User, Password string        // "" for the default user, and for no password
	PasswordHint   string        // how to give a password, for WithHint; may be ""
	PasswordFile   *PasswordFile // where Password has come from, if that may change; otherwise nil
	DB             int           // the database to select
	RESP3          bool          // switch to RESP3 after logging in
	TLS            *tls.Config   // nil for no TLS; see TLSConfig

	VerifyName bool   // the certificate must name the server; TLS must then come from tlsconfig.Client.Load
	Announced  string // the host name that the server's cluster announces for it, or ""
	SeedHost   string // the host through which the server was discovered, or ""

	DialTimeout time.Duration // for connecting and the TLS handshake; 0 for none
	Prefer      string        // "tcp4" or "tcp6" to try that family first
	Multipath   bool          // ask for Multipath TCP
}

// String returns the address alone.
func (e Endpoint) String() string { return e.Addr }

// At returns e with another TCP address. It accepts IPv6 addresses without brackets, and an
// empty host for "the same host", as in the redirections of a cluster.
func (e Endpoint) At(addr string) Endpoint {
	host, port := splitAddr(addr)
	e.SeedHost = cmp.Or(e.SeedHost, e.host())
	e.Announced = ""
	e.Addr, e.Unix = net.JoinHostPort(cmp.Or(host, e.host()), port), false
	return e
}

// As returns e with another login.
func (e Endpoint) As(user, password string) Endpoint {
	e.User, e.Password, e.PasswordFile = user, password, nil
	return e
}

// CurrentPassword returns the password to log in with now.
func (e Endpoint) CurrentPassword() string {
	if e.PasswordFile == nil {
		return e.Password
	}
	return cmp.Or(e.PasswordFile.read(), e.Password)
}

func (e Endpoint) host() string {
	if e.Unix {
		return defaultHost
	}
	host, _ := splitAddr(e.Addr)
	return cmp.Or(host, defaultHost)
}

func splitAddr(addr string) (host, port string) {
	i := strings.LastIndexByte(addr, ':')
	return strings.Trim(addr[:max(i, 0)], "[]"), addr[i+1:]
}

// Dial opens a socket and completes the TLS handshake, if any. It sends no command.
func (e Endpoint) Dial(ctx context.Context) (net.Conn, error) {
	if e.DialTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, e.DialTimeout)
		defer cancel()
	}
	var d net.Dialer
	d.SetMultipathTCP(e.Multipath)
	network := cmp.Or(e.Prefer, "tcp")
	if e.Unix {
		network = "unix"
	}
	socket, err := d.DialContext(ctx, network, e.Addr)
	if err != nil && network == e.Prefer {
		socket, err = d.DialContext(ctx, "tcp", e.Addr)
	}
	if err != nil || e.TLS == nil {
		return socket, err
	}
	secure := tls.Client(socket, e.TLSConfig())
	if err := secure.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, err
	}
	return secure, nil
}

// Login returns the commands that prepare a new connection: AUTH, SELECT and HELLO, as needed.
func (e Endpoint) Login() (commands [][]string) {
	password := e.CurrentPassword()
	if e.User != "" {
		commands = append(commands, []string{"AUTH", e.User, password})
	} else if password != "" {
		commands = append(commands, []string{"AUTH", password})
	}
	if e.DB != 0 {
		commands = append(commands, []string{"SELECT", strconv.Itoa(e.DB)})
	}
	if e.RESP3 {
		commands = append(commands, []string{"HELLO", "3"})
	}
	return commands
}
