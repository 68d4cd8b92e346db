package main

import (
	"io/fs"
	"os"
	"path/filepath"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/report"
)

// progressFS is a file system that shows how far a file has been read, if that takes long.
type progressFS struct {
	vfs.FS
	out report.Printer
}

// filesWithProgress returns the machine's files. The checks print their lines without the printer, so it draws no bar
// between them.
func filesWithProgress() vfs.FS {
	return progressFS{vfs.OS(""), report.Printer{Err: os.Stderr, Clock: clock.Real}}
}

// OpenFile implements vfs.FS.
func (w progressFS) OpenFile(path string, flag vfs.Flag, perm fs.FileMode) (vfs.File, error) {
	f, err := w.FS.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err
	}
	size, _ := f.Size() // 0 stands for an unknown size
	return &progressFile{File: f, meter: w.out.Meter(filepath.Base(path), report.Bytes, size), size: size}, nil
}

type progressFile struct {
	vfs.File
	meter      *report.Meter
	read, size int64
}

// Read implements io.Reader.
func (f *progressFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	f.read += int64(n)
	f.meter.Set(report.Progress{Bytes: f.read, TotalBytes: f.size})
	return n, err
}

// Seek implements io.Seeker.
func (f *progressFile) Seek(offset int64, whence int) (int64, error) {
	n, err := f.File.Seek(offset, whence)
	f.read = n
	return n, err
}
