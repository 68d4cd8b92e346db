package handshake

import (
	"io"
	"syscall"

	"golang.org/x/sys/unix"
)

// acknowledge sends a pending TCP acknowledgement now. It ignores other kinds of connections.
func acknowledge(conn io.Reader) {
	sc, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := sc.SyscallConn(); err == nil {
		// With an even value, the kernel still delays later ACKs, so that they piggyback on replies.
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 2) })
	}
}
