//go:build unix

package vfs

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

func lockFile(path string) (unlock func(), err error) {
	for {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644) // NFS locks only files that are open for writing
		if errors.Is(err, fs.ErrPermission) {
			f, err = os.Open(path) // the file belongs to another user
		}
		if err != nil {
			return nil, err
		}
		current, err := lockCurrent(f)
		if current {
			return func() {
				_ = os.Remove(path) // a leftover does no harm
				_ = f.Close()
			}, nil
		}
		_ = f.Close()
		if err != nil {
			return nil, &fs.PathError{Op: "lock", Path: path, Err: err}
		}
	}
}

// lockCurrent locks f and reports whether it still has its name. The last holder may have
// removed it since it was opened; then its lock keeps nobody out.
func lockCurrent(f *os.File) (bool, error) {
	switch err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); {
	case errors.Is(err, unix.EWOULDBLOCK):
		return false, ErrLocked
	case err != nil:
		return false, err
	}
	held, err := f.Stat()
	if err != nil {
		return false, err
	}
	named, err := os.Stat(f.Name())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && os.SameFile(held, named), err
}
