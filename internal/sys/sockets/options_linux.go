//go:build linux

package sockets

import (
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// newSocket makes a stream socket that does not block and is not inherited.
func newSocket(family int) (int, error) {
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	return fd, os.NewSyscallError("socket", err)
}

// SetKeepAlive applies KeepAliveConfig(interval), in whole seconds.
func SetKeepAlive(fd int, interval time.Duration) error {
	if interval <= 0 {
		return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0))
	}
	c := KeepAliveConfig(interval)
	for _, o := range [...]struct{ level, name, value int }{
		{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
		{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, int(c.Idle / time.Second)},
		{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, int(c.Interval / time.Second)},
		{unix.IPPROTO_TCP, unix.TCP_KEEPCNT, c.Count},
	} {
		if err := unix.SetsockoptInt(fd, o.level, o.name, o.value); err != nil {
			return os.NewSyscallError("setsockopt", err)
		}
	}
	return nil
}

// HasSendRoom reports whether a socket is likely to take n bytes at once. It leaves as much again
// for the kernel's own overhead.
func HasSendRoom(fd, n int) bool {
	buffer, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF)
	if err != nil {
		return false
	}
	return Unsent(fd)+2*n <= buffer
}

// Unsent returns how many bytes of a socket's output the peer has not acknowledged, or 0 if the system does not say.
func Unsent(fd int) int {
	queued, _ := unix.IoctlGetUint32(fd, unix.SIOCOUTQ)
	return int(queued)
}

// Delivered reports whether the peer has acknowledged all output of a socket. The FIN counts as a byte.
func Delivered(fd int) bool { return Unsent(fd) <= 1 }

// HangUpError returns why a connection has ended: the socket's pending error, or else io.EOF.
func HangUpError(fd int) error {
	if code, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR); err == nil && code != 0 {
		return unix.Errno(code)
	}
	return io.EOF
}

// Duplicate returns another descriptor for sock. The caller closes it.
func Duplicate(sock syscall.Conn) (fd int, err error) {
	raw, err := sock.SyscallConn()
	if err != nil {
		return -1, err
	}
	if ctl := raw.Control(func(old uintptr) { fd, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) }); ctl != nil {
		return -1, ctl
	}
	return fd, os.NewSyscallError("fcntl", err)
}
