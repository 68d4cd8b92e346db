//go:build linux && !portable

package netio

import (
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/sockets"
)

// unixOutput counts the unread output of Unix sockets while a limit is enforced. Both versions of cgroups charge it to
// the writer, among other kernel memory. It lies in the reader's socket, where not even a close frees it. So it cannot
// be dropped, only kept small: beyond a reserve in all, each socket takes just a few kilobytes.
//
// It is safe for concurrent use.
type unixOutput struct {
	srv        *Server
	held       atomic.Int64 // bytes of memory, when last measured
	usualLimit atomic.Int64 // the size of a new socket's buffer

	mu         sync.Mutex
	fds        map[int32]bool // the sockets that may hold output; true if the connection has ended
	ended      int64          // how many of those there are
	unmeasured int64          // about the memory that writes have taken since the last measurement
}

// packetMemory is what the kernel needs for a write, besides its bytes.
const packetMemory = 1 << 10

// wrote is called after a write of n bytes.
func (u *unixOutput) wrote(fd int32, n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.fds == nil {
		u.fds = map[int32]bool{}
	}
	u.fds[fd] = false
	u.unmeasured += int64(n + packetMemory)
	if u.srv.opts.Limiter.Matters(u.unmeasured) {
		u.measureLocked()
	}
}

// measure updates held, and lets go of the sockets that have been read or closed by their peers.
func (u *unixOutput) measure() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.measureLocked()
}

func (u *unixOutput) measureLocked() {
	held := 0
	for fd, ended := range u.fds {
		n := sockets.Unsent(int(fd)) // for this kind of socket, that is memory
		held += n
		if n > 0 && !(ended && u.srv.isClosing()) {
			continue
		}
		delete(u.fds, fd)
		if ended {
			u.ended--
			_ = unix.Close(int(fd)) // an error changes nothing now
		}
	}
	u.held.Store(int64(held))
	u.unmeasured = 0
}

// keep is called before any socket of e is closed. If that holds output, keep hangs up instead, takes over the
// descriptor to go on measuring, and returns true. Like Unattended, it leaves half of the free descriptors.
func (u *unixOutput) keep(e *epollLoop, fd int32) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, written := u.fds[fd]; !written || sockets.Unsent(int(fd)) <= socketMemory ||
		2*u.ended >= u.srv.opts.MaxConns()-u.srv.conns.Load() {
		delete(u.fds, fd)
		return false
	}
	_ = e.set.ctl(unix.EPOLL_CTL_DEL, int(fd), 0, 0, 0) // fails only if the socket is not in the set
	_ = unix.Shutdown(int(fd), unix.SHUT_RDWR)          // cannot fail for a Unix socket
	u.fds[fd] = true
	u.ended++
	return true
}

// tooMuch reports whether the sockets should take as little as they can.
func (u *unixOutput) tooMuch() bool {
	limiter := u.srv.opts.Limiter
	return limiter.Short() || u.held.Load() > limiter.Reserve()
}

// limit shrinks the buffer of a socket, or restores it. The kernel doubles the size that it is given.
func (u *unixOutput) limit(fd int, small bool) {
	size := int(u.usualLimit.Load()) / 2
	if small {
		usual, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF) // neither call fails for an open socket
		u.usualLimit.CompareAndSwap(0, int64(usual))
		size = socketMemory
	}
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, size)
}
