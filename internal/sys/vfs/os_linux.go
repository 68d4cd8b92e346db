package vfs

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// syncData flushes f's bytes and length, but not its times.
func syncData(f *os.File) error {
	return control(f, "fdatasync", unix.Fdatasync)
}

// Flush implements File. A writer that is faster than the disk waits here, not at the final sync.
func (f osFile) Flush(off, n int64) error {
	err := control(f.File, "sync_file_range", func(fd int) error {
		if err := unix.SyncFileRange(fd, off, n, unix.SYNC_FILE_RANGE_WRITE); err != nil || off == 0 {
			return err
		}
		const written = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
		return unix.SyncFileRange(fd, 0, off, written)
	})
	for _, unable := range []error{unix.ENOSYS, unix.EINVAL, unix.ESPIPE, unix.EPERM} {
		// Some file systems and sandboxes do not support sync_file_range.
		if errors.Is(err, unable) {
			return f.Sync()
		}
	}
	return err
}

// DropCache asks the system to forget what it has cached of n bytes of f at the offset off, so that the next read of
// them comes from the disk. It is only a hint, and does nothing for a file that is not the system's own.
func DropCache(f File, off, n int64) {
	if real, ok := f.(osFile); ok {
		_ = control(real.File, "fadvise", func(fd int) error { return unix.Fadvise(fd, off, n, unix.FADV_DONTNEED) })
	}
}

// control calls a system call for f until no signal interrupts it.
func control(f *os.File, name string, call func(fd int) error) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var cerr error
	err = conn.Control(func(fd uintptr) {
		for {
			cerr = call(int(fd))
			if cerr != unix.EINTR {
				return
			}
		}
	})
	if err == nil {
		err = cerr
	}
	if err != nil {
		return &fs.PathError{Op: name, Path: f.Name(), Err: err}
	}
	return nil
}

func (o osFS) Available(dir string) int64 {
	var st unix.Statfs_t
	if unix.Statfs(o.resolve(dir), &st) != nil || st.Blocks == 0 {
		return Unlimited
	}
	return int64(min(st.Bavail*uint64(st.Frsize), Unlimited))
}

// isInMemory reports whether f has no disk behind it.
func isInMemory(f File) bool {
	var st unix.Statfs_t
	real, ok := f.(osFile)
	if !ok || control(real.File, "fstatfs", func(fd int) error { return unix.Fstatfs(fd, &st) }) != nil {
		return false
	}
	return st.Type == unix.TMPFS_MAGIC
}
