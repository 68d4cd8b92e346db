package main

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
)

// How long a tool reads a file before its first report of progress, and between later ones.
const (
	firstProgress = 3 * time.Second
	nextProgress  = 2 * time.Second
)

// progressFS is a file system that reports to out how far a file has been read, if that takes long.
type progressFS struct {
	vfs.FS
	out io.Writer
}

// filesWithProgress returns the machine's files. Progress goes to standard error, because programs read
// standard output.
func filesWithProgress() vfs.FS { return progressFS{vfs.OS(""), os.Stderr} }

// OpenFile implements vfs.FS.
func (w progressFS) OpenFile(path string, flag vfs.Flag, perm fs.FileMode) (vfs.File, error) {
	f, err := w.FS.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err
	}
	due := clock.Real.Mono().Add(firstProgress)
	return &progressFile{File: f, w: w.out, name: filepath.Base(path), due: due}, nil
}

type progressFile struct {
	vfs.File
	w    io.Writer
	name string
	read int64      // bytes
	due  clock.Mono // of the next report
}

// Read implements io.Reader.
func (f *progressFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	f.read += int64(n)
	if now := clock.Real.Mono(); now >= f.due {
		f.due = now.Add(nextProgress)
		f.report()
	}
	return n, err
}

func (f *progressFile) report() {
	size, err := f.Size()
	if err != nil || size <= 0 {
		return
	}
	fmt.Fprintf(f.w, "%s: %d of %d bytes read, %d%%\n", f.name, f.read, size, f.read*100/size)
}

// Seek implements io.Seeker.
func (f *progressFile) Seek(offset int64, whence int) (int64, error) {
	n, err := f.File.Seek(offset, whence)
	f.read = n
	return n, err
}
