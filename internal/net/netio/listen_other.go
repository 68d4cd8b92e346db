//go:build !unix

package netio

import "net"

// open creates ln's socket. These systems have no modes for Unix sockets and no backlog setting,
// and need no SO_REUSEADDR.
func (ln *Listener) open(Driver) error {
	l, err := net.Listen(ln.network, ln.addr)
	if err != nil {
		return err
	}
	ln.ln = l
	if ln.network != "unix" {
		ln.addr = l.Addr().String()
	}
	return nil
}
