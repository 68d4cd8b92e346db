//go:build unix

package sockets

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/seccomp"
)

// open creates ln's socket.
func (ln *Listener) open(o Options, raw bool) error {
	sa, family, err := ln.resolve()
	if err != nil {
		return err
	}
	fd, err := newSocket(family)
	if err != nil {
		return err
	}
	if err := ln.bind(fd, family, sa, o); err != nil {
		_ = unix.Close(fd)
		return err
	}
	if family != unix.AF_UNIX {
		if bound, err := unix.Getsockname(fd); err == nil {
			ln.Addr = AddrPort(bound).String()
		}
	}
	if raw {
		ln.Fd = fd
		return nil
	}
	f := os.NewFile(uintptr(fd), ln.Addr)
	defer f.Close()
	ln.Net, err = net.FileListener(f)
	if u, ok := ln.Net.(*net.UnixListener); ok {
		u.SetUnlinkOnClose(false) // RemoveFile removes the socket file
	}
	return err
}

func (ln *Listener) bind(fd, family int, sa unix.Sockaddr, o Options) error {
	if err := prepare(fd, family, o); err != nil {
		return err
	}
	if family == unix.AF_UNIX {
		removeStaleSocket(ln.Addr)
	}
	if err := unix.Bind(fd, sa); err != nil {
		return os.NewSyscallError("bind", err)
	}
	if family == unix.AF_UNIX {
		ln.removeFile = sync.OnceFunc(socketRemover(ln.Addr))
		// Nobody can connect before listen(2): the mode is in force from the first
		// client on.
		if err := ln.setAccess(o); err != nil {
			ln.removeFile()
			return err
		}
	}
	return os.NewSyscallError("listen", unix.Listen(fd, o.Backlog))
}

// prepare sets what accepted connections inherit, and how the address is shared.
func prepare(fd, family int, o Options) error {
	if family == unix.AF_UNIX {
		return nil
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return os.NewSyscallError("setsockopt", err)
	}
	if family == unix.AF_INET6 {
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 1); err != nil {
			return os.NewSyscallError("setsockopt", err)
		}
	}
	if err := unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1); err != nil {
		return os.NewSyscallError("setsockopt", err)
	}
	if o.KeepAlive > 0 {
		return SetKeepAlive(fd, o.KeepAlive)
	}
	return nil
}

// setAccess gives a Unix socket its mode and group.
func (ln *Listener) setAccess(o Options) error {
	if g := o.Group; g != nil {
		if err := setGroup(ln.Addr, *g); err != nil {
			return os.NewSyscallError("chown", err)
		}
	}
	if o.Perm != 0 {
		return os.NewSyscallError("chmod", unix.Chmod(ln.Addr, o.Perm))
	}
	return nil
}

var errChownFiltered = errors.New("the system call filter does not allow chown, which unixsocketgroup needs")

// setGroup gives a file to a group, unless it belongs to it already.
func setGroup(path string, gid int) error {
	var st unix.Stat_t
	if unix.Stat(path, &st) == nil && int(st.Gid) == gid {
		return nil
	}
	if !seccomp.Allows(seccomp.Chown) {
		return errChownFiltered
	}
	return unix.Chown(path, -1, gid)
}

// resolve turns addr into a socket address.
func (ln *Listener) resolve() (unix.Sockaddr, int, error) {
	if ln.Network == "unix" {
		return &unix.SockaddrUnix{Name: ln.Addr}, unix.AF_UNIX, nil
	}
	a, err := net.ResolveTCPAddr(ln.Network, ln.Addr)
	if err != nil {
		return nil, 0, err
	}
	ip := a.AddrPort().Addr()
	if ln.Network == "tcp4" {
		sa := &unix.SockaddrInet4{Port: a.Port}
		if ip.IsValid() {
			sa.Addr = ip.Unmap().As4()
		}
		return sa, unix.AF_INET, nil
	}
	sa := &unix.SockaddrInet6{Port: a.Port}
	if ip.IsValid() {
		sa.Addr = ip.As16()
		sa.ZoneId, err = zoneIndex(ip.Zone())
	}
	return sa, unix.AF_INET6, err
}

// zoneIndex is the number of the interface that an IPv6 zone names.
func zoneIndex(zone string) (uint32, error) {
	if zone == "" {
		return 0, nil
	}
	if n, err := strconv.ParseUint(zone, 10, 32); err == nil {
		return uint32(n), nil
	}
	i, err := net.InterfaceByName(zone)
	if err != nil {
		return 0, fmt.Errorf("zone %q: %w", zone, err)
	}
	return uint32(i.Index), nil
}

// AddrPort is sa without zone; not valid for Unix sockets.
func AddrPort(sa unix.Sockaddr) netip.AddrPort {
	switch a := sa.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr), uint16(a.Port))
	}
	return netip.AddrPort{}
}

// removeStaleSocket makes room for a Unix socket at path. A socket on which a process listens
// stays, and so does any other kind of file: bind then reports that the address is in use.
func removeStaleSocket(path string) {
	var st unix.Stat_t
	isSocket := unix.Lstat(path, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK
	if isSocket && !isListening(path) {
		_ = unix.Unlink(path) // if this fails, bind reports the error
	}
}

// isListening reports whether a process, even a frozen one, is known to listen on the socket at path.
func isListening(path string) bool {
	fd, err := newSocket(unix.AF_UNIX)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	err = unix.Connect(fd, &unix.SockaddrUnix{Name: path})
	return err == nil || errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINPROGRESS) // EAGAIN: full backlog
}

// socketRemover returns a function that removes the file which is at path now, but none that has taken
// its place. Call that while the socket is open: afterwards another file may get its inode number.
func socketRemover(path string) func() {
	var own unix.Stat_t
	found := unix.Lstat(path, &own) == nil
	return func() {
		var now unix.Stat_t
		if found && unix.Lstat(path, &now) == nil && now.Dev == own.Dev && now.Ino == own.Ino {
			_ = unix.Unlink(path) // a leftover is replaced at the next start
		}
	}
}
