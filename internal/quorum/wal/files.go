package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"sigrun/internal/sys/vfs"
)

const (
	lockName         = "lock"
	markName         = "mark"
	quarantiningName = "setting-aside"
	belongedName     = "belonged"
	damagedName      = "damaged"
	tempSuffix       = ".tmp"
	spareName        = "spare" + tempSuffix

	fileMode = 0o600
	dirMode  = 0o700
)

// series is a kind of file whose names differ by a number.
type series struct{ prefix, suffix string }

var (
	segmentFiles  = series{"segment-", ".wal"}
	snapshotFiles = series{"snapshot-", ".rdb"}
	draftFiles    = series{"draft-", tempSuffix}
)

func (s series) name(number uint64) string {
	return fmt.Sprintf("%s%012d%s", s.prefix, number, s.suffix)
}

// number returns the number in name, or 0 if name is not of the series.
func (s series) number(name string) uint64 {
	if !strings.HasPrefix(name, s.prefix) {
		return 0
	}
	n, err := strconv.ParseUint(strings.TrimSuffix(name[len(s.prefix):], s.suffix), 10, 63)
	if err != nil || s.name(n) != name {
		return 0
	}
	return n
}

func isLogFile(name string) bool {
	return name == markName || segmentFiles.number(name) != 0 || snapshotFiles.number(name) != 0
}

func isTemp(name string) bool { return strings.HasSuffix(name, tempSuffix) }

// isTrace reports whether a file of that name shows that a log was once quarantined.
func isTrace(name string) bool {
	return name == belongedName || name == quarantiningName || name == damagedName
}

// directory is where the log lives. Its methods take names within it.
type directory struct {
	fs   vfs.FS
	root string
}

func (d directory) path(name string) string { return filepath.Join(d.root, name) }

func (d directory) sync() error { return d.fs.SyncDir(d.root) }

// syncParents makes the directory's own name durable.
func (d directory) syncParents() error {
	for at := filepath.Clean(d.root); at != filepath.Dir(at); at = filepath.Dir(at) {
		// Skip a parent that we may not read or write, because we cannot have created anything in it.
		if err := d.fs.SyncDir(filepath.Dir(at)); err != nil && !vfs.IsReadOnly(err) {
			return err
		}
	}
	return nil
}

// names lists the directory in sorted order.
func (d directory) names() ([]string, error) {
	infos, err := d.fs.List(d.root)
	names := make([]string, len(infos))
	for i, info := range infos {
		names[i] = info.Name()
	}
	return names, err
}

// open opens a file that must be there. A missing one is damage.
func (d directory) open(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := d.fs.OpenFile(d.path(name), flag, 0)
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, d.damage(name, 0, "the file is missing")
	}
	return f, err
}

// read returns the content of a file that must be there, in buf if that is large enough.
func (d directory) read(name string, buf []byte) ([]byte, error) {
	f, err := d.open(name, vfs.Read)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if int64(cap(buf)) < size {
		buf = make([]byte, size)
	}
	return buf[:size], readAt(f, buf[:size], 0)
}

// write opens a temporary file with flag, lets fill write to it, and syncs it. After an error the file is gone. That
// is why even a sync that finds the disk full gives ErrNoSpace.
func (d directory) write(name string, flag vfs.Flag, fill func(io.Writer) error) error {
	f, err := d.fs.OpenFile(d.path(name), vfs.Write|flag, fileMode)
	if err == nil {
		err = syncAndClose(f, fill(&vfs.WritebackFile{File: f}))
	}
	if err != nil {
		d.discard(name)
	}
	return retryable(err)
}

// publish durably gives a synced file another name. ErrNoSpace means that it still has the old one.
func (d directory) publish(from, to string) error {
	if err := d.fs.Rename(d.path(from), d.path(to)); err != nil {
		return retryable(err)
	}
	return d.sync()
}

// remove deletes a file that the log no longer needs. Some file systems refuse that when they are full. The file then
// stays until the next Open.
func (d directory) remove(name string) error {
	err := d.fs.Remove(d.path(name))
	if errors.Is(err, vfs.ErrNotExist) || vfs.IsNoSpace(err) {
		return nil
	}
	return err
}

// discard deletes a file and ignores errors.
func (d directory) discard(name string) { _ = d.remove(name) }

// removeAll removes the files in names for which unwanted returns true.
func (d directory) removeAll(names []string, unwanted func(name string) bool) error {
	for _, name := range names {
		if !unwanted(name) {
			continue
		}
		if err := d.remove(name); err != nil {
			return err
		}
	}
	return nil
}

func (d directory) damage(name string, offset int64, reason string) error {
	return &DamageError{Path: d.path(name), Offset: offset, Reason: reason}
}

// syncAndClose closes f, and syncs it first if err, the outcome of writing it, is nil. It returns the first error.
func syncAndClose(f vfs.File, err error) error {
	if err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}

// readAt fills p. A file that is too short for that is damaged.
func readAt(f vfs.File, p []byte, offset int64) error {
	n, err := f.ReadAt(p, offset)
	switch {
	case n == len(p):
		return nil
	case errors.Is(err, io.EOF):
		return &DamageError{Path: f.Name(), Offset: offset + int64(n), Reason: "the file is too short"}
	}
	return err
}

// writeAt writes p at offset, with one system call where f allows that. It may move f's position.
func writeAt(f vfs.File, p []byte, offset int64) error {
	if w, ok := f.(io.WriterAt); ok {
		_, err := w.WriteAt(p, offset)
		return err
	}
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return err
	}
	return writeAll(f, p)
}

func writeAll(w io.Writer, p []byte) error {
	_, err := w.Write(p)
	return err
}

// zeros is only ever read.
var zeros [256 << 10]byte

func writeZeros(w io.Writer, n int64) error {
	for ; n > 0; n -= int64(len(zeros)) {
		if err := writeAll(w, zeros[:min(n, int64(len(zeros)))]); err != nil {
			return err
		}
	}
	return nil
}
