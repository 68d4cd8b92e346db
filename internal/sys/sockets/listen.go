package sockets

import (
	"errors"
	"net"
	"time"
)

// net.Listen cannot set the backlog, or give a Unix socket its mode before clients can connect. It also registers the
// descriptor with Go's poller, where an epoll loop of our own does not want it.

// Options are the settings of a listening socket.
type Options struct {
	// Backlog is the length of the kernel's queue of connections that wait to be
	// accepted; by default 511. The system may cut it.
	Backlog int
	// KeepAlive is the probing interval of accepted TCP connections, 0 for none; see KeepAliveConfig.
	KeepAlive time.Duration
	// Perm is the mode of a Unix socket; 0 leaves it to the umask. The socket has it
	// before the first client can connect.
	Perm uint32
	// Group is the group id that a Unix socket is given; nil leaves it.
	Group *int
}

// Listener is a listening socket. Its owner closes Net, or Fd if Net is nil.
type Listener struct {
	Network string
	Addr    string // "127.0.0.1:6379" with the port that was really chosen, or a Unix socket's path
	Fd      int    // valid only if Net is nil
	Net     net.Listener

	removeFile func() // nil if there is no file, or if closing Net removes it
}

// Listen opens a socket. network is "tcp4", "tcp6" (IPv6 only) or "unix". addr is "host:port", where an empty host
// means all addresses and port 0 any free one, or a path. A socket at that path is replaced, unless a process listens
// on it. If raw is set, which needs a Unix system, the result has Fd instead of Net.
func Listen(network, addr string, o Options, raw bool) (*Listener, error) {
	if network != "tcp4" && network != "tcp6" && network != "unix" {
		return nil, errors.ErrUnsupported
	}
	if o.Backlog <= 0 {
		o.Backlog = 511
	}
	ln := &Listener{Network: network, Addr: addr}
	if err := ln.open(o, raw); err != nil {
		return nil, err
	}
	return ln, nil
}

// RemoveFile removes the file of a Unix socket, unless it is gone or has been replaced. Any
// goroutine may call it.
func (ln *Listener) RemoveFile() {
	if ln.removeFile != nil {
		ln.removeFile()
	}
}

// KeepAliveConfig returns the settings that probe a silent peer after interval, and give it up after about twice that
// time. An interval of 0 turns probing off.
func KeepAliveConfig(interval time.Duration) net.KeepAliveConfig {
	idle := max(interval, time.Second)
	return net.KeepAliveConfig{Enable: interval > 0, Idle: idle, Interval: max(idle/3, time.Second), Count: 3}
}
