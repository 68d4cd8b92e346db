//go:build unix

package netio

import (
	"errors"

	"golang.org/x/sys/unix"
)

// removeStaleSocket makes room for a Unix socket at path. A socket on which a process listens
// stays, and so does any other kind of file: bind then reports that the address is in use.
func removeStaleSocket(path string) {
	var st unix.Stat_t
	isSocket := unix.Lstat(path, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK
	if isSocket && !isListening(path) {
		_ = unix.Unlink(path) // bind reports what matters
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
	return err == nil || errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINPROGRESS) // or its queue is full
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
