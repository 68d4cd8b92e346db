//go:build unix

package vfs

import (
	"errors"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// entered is the working directory, kept open for its lock.
var entered atomic.Pointer[os.File]

// markEntered takes a shared lock on the working directory itself. That needs no file and no right to write, keeps no
// other server out, and shows across containers. A server can do without it, so errors do not count.
func markEntered() {
	dir, err := os.Open(".")
	if err == nil {
		_ = unix.Flock(int(dir.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	}
	if previous := entered.Swap(dir); previous != nil {
		_ = previous.Close()
	}
}

// Entered reports whether a running process is in dir through Enter. It is false where directories cannot be locked.
func Entered(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return errors.Is(err, unix.EWOULDBLOCK)
	}
	_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // closing may not unlock, because a child being started shares f
	return false
}
