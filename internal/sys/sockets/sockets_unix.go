//go:build unix

package sockets

import "syscall"

const errRefused = syscall.ECONNREFUSED

// The descriptors of package net are in non-blocking mode, so these calls return at once.

func tryWrite(fd uintptr, b []byte) int {
	n, _ := syscall.Write(int(fd), b) // -1 after an error
	return max(n, 0)
}

func atEnd(fd uintptr) bool {
	var next [1]byte
	n, _, err := syscall.Recvfrom(int(fd), next[:], syscall.MSG_PEEK)
	if err != nil {
		return err != syscall.EAGAIN && err != syscall.EINTR
	}
	return n == 0
}
