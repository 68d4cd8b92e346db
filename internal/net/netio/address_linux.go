//go:build linux && !portable

package netio

import (
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The functions of package unix that return a socket's address allocate it, and make a second system call to ask for
// the protocol. That adds up for clients that connect for each request, so loops use the ones in this file.

// acceptRaw accepts a connection without blocking. remote is not valid for a Unix socket.
func acceptRaw(listener int) (fd int, remote netip.AddrPort, err error) {
	return callForAddress(unix.SYS_ACCEPT4, listener, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
}

// localAddr returns the address of our end of a TCP connection, or "" after an error.
func localAddr(fd int) string {
	_, local, err := callForAddress(unix.SYS_GETSOCKNAME, fd, 0)
	if err != nil {
		return ""
	}
	return local.String()
}

// callForAddress makes a system call that does not block, and fills in an address. It drops the zone of IPv6.
func callForAddress(call uintptr, fd int, flags uintptr) (result int, addr netip.AddrPort, err error) {
	var raw unix.RawSockaddrInet6 // the kernel truncates a longer address
	size := uint32(unix.SizeofSockaddrInet6)
	n, _, errno := unix.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(&raw)), uintptr(unsafe.Pointer(&size)),
		flags, 0, 0)
	if errno != 0 {
		return 0, addr, errno
	}
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&raw.Port))[:])
	switch raw.Family {
	case unix.AF_INET:
		addr = netip.AddrPortFrom(netip.AddrFrom4((*unix.RawSockaddrInet4)(unsafe.Pointer(&raw)).Addr), port)
	case unix.AF_INET6:
		addr = netip.AddrPortFrom(netip.AddrFrom16(raw.Addr), port)
	}
	return int(n), addr, nil
}
