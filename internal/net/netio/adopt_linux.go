//go:build linux && !portable

package netio

import (
	"crypto/tls"
	"io"
	"net/netip"

	"sigrun/internal/net/netio/handshake"
	"sigrun/internal/sys/sockets"
)

// toEpollLoop serves sock, whose peer is at remote, with the epoll driver. It closes sock in every
// case. The loop gets a duplicate, because the original is registered with Go's poller.
func (a adoption) toEpollLoop(sock rawSocket, remote netip.AddrPort) error {
	defer sock.Close()
	s := a.srv
	t, origin, err := a.negotiate(sock)
	if err != nil {
		return err
	}
	if err := s.addTasks(1); err != nil {
		return err
	}
	defer s.wg.Done() // Close must not drain the inboxes before the postCall below
	fd, err := sockets.Duplicate(sock)
	if err != nil {
		return err
	}
	c := s.newConn(peerOf(a.Listener, remote, origin), fd)
	c.tls = t
	to := s.chooseActive()
	c.loop.Store(to)
	to.postCall(func(l *Loop) { l.drv.(*epollLoop).adopt(c) })
	return nil
}

// negotiate runs the handshake and the preamble. t is nil without TLS. Otherwise it may hold input
// that came with them; see firstInput.
func (a adoption) negotiate(sock handshake.Socket) (t *secure, origin *Origin, err error) {
	var stream io.ReadWriter = sock
	if config, needed := a.config(sock); needed {
		t = &secure{shake: &handshake.Conn{Socket: sock}}
		defer func() { t.shake = nil }()
		t.tc = tls.Server(t, config)
		stream, err = t.tc, a.srv.shakes.Run(t.shake, t.tc, a.srv.opts.HandshakeTime)
	}
	if err == nil {
		origin, err = a.preamble(sock, stream)
	}
	return t, origin, err
}
