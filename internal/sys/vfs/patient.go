package vfs

import "sigrun/internal/sys/thread"

// Patient is a file system in which files go away without haste. When the last name of a
// large one does, the system frees its pages or blocks at once, which takes milliseconds;
// on a thread that lets others go first no client has to wait for that.
type Patient struct {
	FS
	// While, unless nil, reports whether there is time for that: not if somebody waits.
	While func() bool
}

func (p Patient) do(f func()) {
	if p.While == nil || p.While() {
		thread.Aside(f)
	} else {
		f()
	}
}

// Rename implements FS: the file that newPath named may be large.
func (p Patient) Rename(oldPath, newPath string) (err error) {
	p.do(func() { err = p.FS.Rename(oldPath, newPath) })
	return err
}

// Remove implements FS.
func (p Patient) Remove(path string) (err error) {
	p.do(func() { err = p.FS.Remove(path) })
	return err
}
