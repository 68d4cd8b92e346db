package vfs

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"sigrun/internal/base/clock"
)

// descriptorPoll is how often a RetryingFS tries again. It is short, because listeners compete for each free
// descriptor.
const descriptorPoll = time.Millisecond

// RetryingFS is a file system that retries while the process or the machine is out of file descriptors. Clients can
// cause that shortage, and a caller for which any error is fatal then sees only a slow disk.
type RetryingFS struct {
	FS
	Context context.Context // retries stop once this context ends
}

// OpenFile implements FS.
func (p RetryingFS) OpenFile(path string, flag Flag, perm fs.FileMode) (f File, err error) {
	for again := true; again; again = p.waits(err) {
		f, err = p.FS.OpenFile(path, flag, perm)
	}
	return f, err
}

// List implements FS.
func (p RetryingFS) List(dir string) (infos []FileInfo, err error) {
	for again := true; again; again = p.waits(err) {
		infos, err = p.FS.List(dir)
	}
	return infos, err
}

// SyncDir implements FS. Only opening the directory can lack a descriptor, so no failed sync is repeated.
func (p RetryingFS) SyncDir(dir string) (err error) {
	for again := true; again; again = p.waits(err) {
		err = p.FS.SyncDir(dir)
	}
	return err
}

// waits pauses and returns true if an operation that has ended with err should be tried again.
func (p RetryingFS) waits(err error) bool {
	if !IsNoDescriptor(err) || p.Context.Err() != nil {
		return false
	}
	clock.Sleep(descriptorPoll)
	return true
}

// IsNoDescriptor reports whether err says that the process or the machine has too many open files.
func IsNoDescriptor(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
