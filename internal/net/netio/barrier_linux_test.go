//go:build linux && !portable

package netio

import "testing"

func TestRevokeDuringAMove(t *testing.T) {
	s, h, addr := start(t, Options{Driver: DriverEpoll, Loops: 2, Fixed: true})
	c, conn := dial(t, addr), h.only()
	conn.Post(func(l *Loop) {
		s.Revoke() // both loops handle the Revoke while neither owns the connection
		l.drv.(*epollLoop).give([]*Conn{conn}, 1, s.epolls[1-l.Index])
	})
	c.expectNothing()
	h.expectClosed(conn, ErrDropped)
	if h.moved.Load() != 1 {
		t.Error("the connection has not moved")
	}
}
