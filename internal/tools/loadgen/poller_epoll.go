//go:build linux && !portable

package loadgen

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/thread"
)

// timerSlack is how late a sleep usually ends, at most.
const timerSlack = 200 * time.Microsecond

func yield() { thread.Yield() }

// poller moves the bytes of one thread's sockets with epoll.
type poller struct {
	fd      int
	receive func(*conn, []byte) error
	sockets map[int32]*socket
	events  [128]unix.EpollEvent
	input   [128 << 10]byte
}

type socket struct {
	fd     int
	owner  *conn
	output bytes.Buffer // what the kernel has not taken yet
}

func (s *socket) unsent() int { return s.output.Len() }

func newPoller(receive func(*conn, []byte) error) (*poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	return &poller{fd: fd, receive: receive, sockets: map[int32]*socket{}}, err
}

// add takes the socket away from Go's own poller, which would wake a thread for each reply.
func (p *poller) add(opened net.Conn, owner *conn) (*socket, error) {
	defer opened.Close()
	system, ok := opened.(syscall.Conn)
	if !ok {
		return nil, fmt.Errorf("%T is not a socket", opened)
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return nil, err
	}
	s := &socket{owner: owner}
	closed := raw.Control(func(fd uintptr) { s.fd, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err := cmp.Or(closed, err); err != nil {
		return nil, err
	}
	p.sockets[int32(s.fd)] = s
	return s, p.watch(s, unix.EPOLL_CTL_ADD, unix.EPOLLIN)
}

func (p *poller) watch(s *socket, op int, events uint32) error {
	return unix.EpollCtl(p.fd, op, s.fd, &unix.EpollEvent{Events: events, Fd: int32(s.fd)})
}

func (p *poller) remove(s *socket) {
	delete(p.sockets, int32(s.fd))
	_ = p.watch(s, unix.EPOLL_CTL_DEL, 0) // closing is not enough while a forked child has a copy
	_ = unix.Close(s.fd)
}

func (p *poller) close() {
	for _, s := range p.sockets {
		p.remove(s)
	}
	_ = unix.Close(p.fd)
}

// send never blocks. It copies what it cannot write at once.
func (p *poller) send(s *socket, b []byte) error {
	if s.unsent() > 0 {
		s.output.Write(b)
		return nil
	}
	n, err := progress(unix.Write(s.fd, b))
	if err != nil {
		return cmp.Or(p.read(s), err) // the server may have said why it hung up
	}
	if n == len(b) {
		return nil
	}
	s.output.Write(b[n:])
	return p.watch(s, unix.EPOLL_CTL_MOD, unix.EPOLLIN|unix.EPOLLOUT)
}

// poll serves the sockets that are ready within the timeout, and returns their number.
func (p *poller) poll(timeout time.Duration) (int, error) {
	if timeout > 0 && timeout < time.Millisecond { // too short for epoll_wait
		limit := unix.NsecToTimespec(int64(timeout))
		epoll := []unix.PollFd{{Fd: int32(p.fd), Events: unix.POLLIN}}
		if n, err := progress(unix.Ppoll(epoll, &limit, nil)); n == 0 {
			return 0, err
		}
	}
	n, err := progress(unix.EpollWait(p.fd, p.events[:], int(timeout.Milliseconds())))
	for i := 0; i < n && err == nil; i++ {
		if event := p.events[i]; event.Events == unix.EPOLLOUT {
			err = p.flush(p.sockets[event.Fd])
		} else {
			err = p.read(p.sockets[event.Fd])
		}
	}
	return n, err
}

func (p *poller) flush(s *socket) error {
	n, err := progress(unix.Write(s.fd, s.output.Bytes()))
	s.output.Next(n)
	if err != nil || s.unsent() > 0 {
		return err
	}
	return p.watch(s, unix.EPOLL_CTL_MOD, unix.EPOLLIN)
}

func (p *poller) read(s *socket) error {
	n, err := unix.Read(s.fd, p.input[:])
	if n == 0 && err == nil {
		return ErrClosed
	}
	n, err = progress(n, err)
	if n == 0 {
		return err
	}
	return p.receive(s.owner, p.input[:n])
}

// progress turns "try again" into a count of zero.
func progress(n int, err error) (int, error) {
	if err == unix.EAGAIN || err == unix.EINTR {
		return 0, nil
	}
	return max(n, 0), err
}
