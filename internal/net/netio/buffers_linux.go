//go:build linux && !portable

package netio

import (
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/sockets"
)

// A socket takes megabytes for a peer that does not read, and cgroup v2 charges them to the server. They cost nothing
// to watch while there is room. While memory is short:
//
//   - sockets take little more output than they can send, so the rest waits where the handler's limits see it;
//   - the handler learns what each socket holds, and can close the connections that are to blame;
//   - such a close resets the connection, because the kernel would otherwise keep the output for minutes.
//
// Output that outlives its connection in any other way stays in sight too: see Unattended. Unix sockets are
// different: see unixOutput.

// wrote is called after a write of n bytes has raised a count to total. The sockets can take more than the reserve in
// one turn, so memory is also measured in between.
func (s *Server) wrote(total uint64, n int) {
	if total%readMost < uint64(n) {
		s.opts.Limiter.Poll()
	}
}

// spare limits the output that waits in c's socket while memory is short, and lifts that limit afterwards.
func (e *epollLoop) spare(c *Conn) {
	srv, isUnix := e.l.srv, c.Socket().Unix()
	sparing := srv.buffersMatter() || isUnix && srv.unix.tooMuch()
	if sparing == c.is(isSparing) {
		return
	}
	c.state ^= isSparing
	switch {
	case isUnix:
		srv.unix.limit(int(c.fd), sparing)
	case sparing:
		limitUnsent(int(c.fd), readRoom)
	default:
		limitUnsent(int(c.fd), 0)
	}
}

// KernelBuffers returns the memory that c's socket holds, and how many bytes of output the peer has yet to take from
// it. Both are 0 unless that memory is a part of a shortage.
func (c *Conn) KernelBuffers() (held, undelivered int) {
	if c.fd < 0 || !c.Loop().srv.buffersMatter() {
		return 0, 0
	}
	input, output := socketHolds(int(c.fd))
	if output > 0 {
		undelivered = sockets.Unsent(int(c.fd))
	}
	return input + output, undelivered
}

// keepUndelivered is called when c ends. If its socket holds output that counts against the limit, it either drops
// that, or hands the socket to Unattended and returns true. wanted says that the peer may still be waiting for it.
func (e *epollLoop) keepUndelivered(c *Conn, wanted bool) bool {
	srv, fd := e.l.srv, int(c.fd)
	switch {
	case !srv.opts.PaysForBuffers() || !holdsOutput(fd):
		return false
	case !wanted && srv.opts.Limiter.Short():
		resetSocket(fd)
		return false
	}
	_ = e.set.ctl(unix.EPOLL_CTL_DEL, fd, 0, 0, 0) // fails only if the socket is not in the set
	srv.Unattended.adopt(fd)
	return true
}

// socketHolds returns the bytes of kernel memory that a TCP socket's unread input and its undelivered output take.
func socketHolds(fd int) (input, output int) {
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, _ = unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0) // an error leaves the zeros
	return int(info[unix.SK_MEMINFO_RMEM_ALLOC]), int(info[unix.SK_MEMINFO_WMEM_QUEUED])
}

// resetSocket ends a TCP connection at once, and frees its buffers. The descriptor stays open, and its users get
// errors.
func resetSocket(fd int) {
	nowhere := unix.RawSockaddr{Family: unix.AF_UNSPEC}
	_, _, _ = unix.Syscall(unix.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&nowhere)), unsafe.Sizeof(nowhere))
}

// discardInput drops the input that a TCP socket has. With MSG_TRUNC, that needs no buffer.
func discardInput(fd int) {
	_, _, _ = unix.Syscall6(unix.SYS_RECVFROM, uintptr(fd), 0, 1<<30, unix.MSG_TRUNC|unix.MSG_DONTWAIT, 0, 0)
}

// limitUnsent makes a TCP socket count as full while that many bytes wait for the peer to have room. What is on its way
// does not count, so a peer that reads is not slowed down. 0 removes the limit.
func limitUnsent(fd, bytes int) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) // fails for other kinds of socket
}
