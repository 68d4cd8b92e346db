// Package sockets has the operations on sockets that package net lacks: ways to listen, options, and reads and
// writes that never wait.
package sockets

import (
	"errors"
	"net"
	"syscall"
)

// Refused reports whether a dial has failed because nobody listens at the address.
func Refused(err error) bool { return errors.Is(err, errRefused) }

// TryWrite writes as much of b as the socket of nc takes at once, and returns that number of bytes. It is always 0 if
// nc has no socket, or the system cannot do this. It reports no error, because the next ordinary write does. Nobody
// else may be writing to nc.
func TryWrite(nc net.Conn, b []byte) (n int) {
	control(nc, func(fd uintptr) { n = tryWrite(fd, b) })
	return n
}

// AtEnd reports whether the next read from nc is known to fail or to find the end of the stream. It consumes nothing.
func AtEnd(nc net.Conn) (ended bool) {
	control(nc, func(fd uintptr) { ended = atEnd(fd) })
	return ended
}

// control calls f with the descriptor of nc, unless that has none or is closed.
func control(nc net.Conn, f func(fd uintptr)) {
	socket, ok := nc.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(f) // fails only if nc is closed
	}
}
