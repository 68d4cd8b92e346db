package vfs

import (
	"io/fs"
	"syscall"
)

// BoundedFS asks before a file on a tmpfs grows. Such a file is memory of the container that writes it, and the kernel
// would rather kill the writer than report a full disk.
type BoundedFS struct {
	FS
	// Admit reports whether that many bytes may be written. isLog says that the file was opened with Append.
	Admit func(bytes int, isLog bool) bool
}

// smallFile is the size up to which a file needs no permission. A server must be able to replace a manifest or to
// record a vote at any time.
const smallFile = 64 << 10

// OpenFile implements FS.
func (b BoundedFS) OpenFile(path string, flag Flag, perm fs.FileMode) (File, error) {
	f, err := b.FS.OpenFile(path, flag, perm)
	if err != nil || flag&(Append|MakeNew) == 0 || !isInMemory(f) {
		return f, err
	}
	return &boundedFile{File: f, admit: b.Admit, isLog: flag&Append != 0}, nil
}

type boundedFile struct {
	File
	admit   func(bytes int, isLog bool) bool
	isLog   bool
	written int
}

// Write implements File.
func (f *boundedFile) Write(p []byte) (int, error) {
	if f.written+len(p) > smallFile && !f.admit(len(p), f.isLog) {
		return 0, &fs.PathError{Op: "write", Path: f.Name(), Err: noMemoryError{}}
	}
	n, err := f.File.Write(p)
	f.written += n
	return n, err
}

// noMemoryError counts as a full disk.
type noMemoryError struct{}

func (noMemoryError) Error() string {
	return "no room within the memory limit, which includes the files on a tmpfs"
}

func (noMemoryError) Is(target error) bool { return target == syscall.ENOSPC }
