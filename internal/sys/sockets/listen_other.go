//go:build !unix

package sockets

import "net"

// open creates ln's socket. These systems have no modes for Unix sockets and no backlog setting,
// and need no SO_REUSEADDR.
func (ln *Listener) open(Options, bool) error {
	l, err := net.Listen(ln.Network, ln.Addr)
	if err != nil {
		return err
	}
	ln.Net = l
	if ln.Network != "unix" {
		ln.Addr = l.Addr().String()
	}
	return nil
}
