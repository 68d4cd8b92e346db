//go:build linux && !portable

package netio

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/sockets"
)

// Forwardable returns a replacement for nc that a Forwarder can take, also from beneath TLS. It has the methods
// CloseWrite and SetLinger. If nc is no *net.TCPConn, or the system has no epoll, the result is nc.
func Forwardable(nc net.Conn) net.Conn {
	if _, ok := nc.(*net.TCPConn); !ok {
		return nc
	}
	return &forwardable{Conn: nc, fd: -1}
}

// FlushForwarded sends what Forwarder.Forward has left unsent for nc. It blocks like a write.
func FlushForwarded(nc net.Conn) error {
	if s := forwardableOf(nc); s != nil {
		return s.flush()
	}
	return nil
}

// forwardable is a socket that moves from Go's poller to a forwarding loop, and back. On the loop it never blocks. It
// buffers whatever the socket does not accept, because TLS cannot resume a partial write.
type forwardable struct {
	net.Conn
	fd      int   // the descriptor while on a loop, or -1
	mayRead bool  // the loop allows one read for each event, so none is spent on an empty socket
	end     error // sticky read error; the kernel reports a reset only once

	watcher  *Unattended // nil before Unattended.Watch
	swapping sync.Mutex  // held to change Conn and fd, and by control

	mu     sync.Mutex // guards unsent: off the loop, the reading goroutine may write a TLS alert
	unsent []byte
}

// forwardableOf returns the socket of nc, or nil if that is of another kind.
func forwardableOf(nc net.Conn) *forwardable {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	s, _ := nc.(*forwardable)
	return s
}

// withoutForwardable undoes Forwardable.
func withoutForwardable(nc net.Conn) net.Conn {
	if s, ok := nc.(*forwardable); ok {
		return s.Conn
	}
	return nc
}

// leavePoller takes the socket out of Go's poller, which would wake a thread for each packet, and reports whether it
// succeeded. The poller drops only closed descriptors, so it duplicates and closes. s may be nil.
func (s *forwardable) leavePoller() bool {
	if s == nil {
		return false
	}
	fd, err := sockets.Duplicate(s.Conn.(rawSocket))
	if err != nil {
		return false
	}
	s.swapping.Lock()
	defer s.swapping.Unlock()
	_ = s.Conn.Close() // the duplicate keeps the socket open
	s.fd = fd
	return true
}

// rejoinPoller returns the socket to Go's poller after leavePoller. It cannot fail, because unlike net.FileConn it
// needs no extra descriptor.
func (s *forwardable) rejoinPoller() {
	s.swapping.Lock()
	defer s.swapping.Unlock()
	s.Conn, s.fd = fileConn{os.NewFile(uintptr(s.fd), "socket"), s.LocalAddr(), s.RemoteAddr()}, -1
}

// Read implements net.Conn.
func (s *forwardable) Read(b []byte) (n int, err error) {
	switch {
	case s.end != nil:
		return 0, s.end
	case s.fd < 0:
		return s.Conn.Read(b)
	case s.mayRead:
		s.mayRead = false
		n, s.end = readRaw(s.fd, b)
	}
	if n == 0 && s.end == nil {
		return 0, errLater
	}
	return n, s.end
}

// Write implements net.Conn.
func (s *forwardable) Write(b []byte) (int, error) {
	if u := s.watcher; u != nil {
		u.srv.wrote(u.relayed.Add(uint64(len(b))), len(b))
	}
	if s.fd >= 0 {
		s.sendOrKeep(b)
		return len(b), nil
	}
	if err := s.flush(); err != nil {
		return 0, err
	}
	return s.Conn.Write(b)
}

func (s *forwardable) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unsent) == 0 {
		return nil
	}
	n, err := s.Conn.Write(s.unsent)
	s.unsent = bytes.Clone(s.unsent[n:]) // copy, so that the old buffer can be freed
	return err
}

func (s *forwardable) sendOrKeep(b []byte) {
	sent := 0
	if len(s.unsent) == 0 {
		sent, _, _ = writeRaw(s.fd, b) // after an error, the write of the rest fails too
	}
	s.unsent = append(s.unsent, b[sent:]...)
}

// Close implements net.Conn.
func (s *forwardable) Close() error {
	if s.watcher != nil {
		s.watcher.forget(s)
	}
	return s.Conn.Close()
}

// CloseWrite ends the sending side.
func (s *forwardable) CloseWrite() error {
	return s.control(func(fd int) error { return unix.Shutdown(fd, unix.SHUT_WR) })
}

// SetLinger sets SO_LINGER, as net.TCPConn.SetLinger does.
func (s *forwardable) SetLinger(seconds int) error {
	var linger unix.Linger
	if seconds >= 0 {
		linger = unix.Linger{Onoff: 1, Linger: int32(seconds)}
	}
	return s.control(func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &linger) })
}

// control calls f with the descriptor, unless that is closed. Any goroutine may call it.
func (s *forwardable) control(f func(fd int) error) error {
	s.swapping.Lock()
	defer s.swapping.Unlock()
	if s.fd >= 0 {
		return f(s.fd)
	}
	raw, err := s.Conn.(rawSocket).SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return errors.Join(closed, err)
}

// fileConn is a net.Conn over the descriptor of a socket.
type fileConn struct {
	*os.File
	local, remote net.Addr
}

func (c fileConn) LocalAddr() net.Addr  { return c.local }
func (c fileConn) RemoteAddr() net.Addr { return c.remote }

// Read reports a deadline as a net.Error, or TLS would take it for the end of the connection.
func (c fileConn) Read(b []byte) (int, error) {
	n, err := c.File.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = os.ErrDeadlineExceeded
	}
	return n, err
}
