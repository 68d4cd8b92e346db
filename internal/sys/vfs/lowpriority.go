package vfs

import "sigrun/internal/sys/thread"

// LowPriorityFS removes and replaces files on a thread of low priority. When a large file loses its
// last name, the kernel frees its pages or blocks at once. That takes milliseconds, which clients
// must not have to wait for.
type LowPriorityFS struct {
	FS
	// While, unless nil, reports whether low priority is affordable now. It is not if something
	// waits for the call.
	While func() bool
}

func (p LowPriorityFS) do(f func()) {
	if p.While == nil || p.While() {
		thread.RunAtLowPriority(f)
	} else {
		f()
	}
}

// Rename implements FS: the file that newPath named may be large.
func (p LowPriorityFS) Rename(oldPath, newPath string) (err error) {
	p.do(func() { err = p.FS.Rename(oldPath, newPath) })
	return err
}

// Remove implements FS.
func (p LowPriorityFS) Remove(path string) (err error) {
	p.do(func() { err = p.FS.Remove(path) })
	return err
}
