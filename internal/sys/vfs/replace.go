package vfs

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
)

// tempSeq keeps the temporary names of concurrent WriteFileAtomic calls apart.
var tempSeq atomic.Uint64

// WriteFileAtomic replaces the content of path by data: after a crash at any
// moment there is the old file or the new one, whole; after success the new one
// is durable. The temporary file, in the same directory, is removed on error.
//
// A file that is a mount point can't be replaced, so it is overwritten. A crash can tear
// it then; see StagedName.
func WriteFileAtomic(fsys FS, path string, data []byte, perm fs.FileMode) error {
	return ReplaceFile(fsys, path, tempName(path), perm, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// ReplaceFile atomically and durably replaces the content of path with what write produces; see WriteFileAtomic. temp
// is the temporary file, and must be in the same directory as path.
func ReplaceFile(fsys FS, path, temp string, perm fs.FileMode, write func(io.Writer) error) error {
	f, err := Create(fsys, temp, perm)
	if IsReadOnly(err) && IsMountPoint(fsys, path) {
		return replaceWithin(fsys, path, write)
	}
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	cerr := f.Close()
	if err == nil {
		err = cerr
	}
	if err == nil {
		err = fsys.Rename(temp, path)
		if errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.EXDEV) {
			err = replaceStaged(fsys, path, temp)
		}
	}
	if err != nil {
		// Report the original error. A leftover temporary file is cleaned up later by its name.
		_ = fsys.Remove(temp)
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

func tempName(path string) string {
	dir, base := filepath.Split(path)
	return dir + "temp-" + base + "." + strconv.FormatUint(tempSeq.Add(1), 10)
}

// FreeName is path if nothing is there, or else the first free one of path.2, path.3 and
// so on.
func FreeName(fsys FS, path string) (string, error) {
	for name, n := path, 2; ; name, n = path+"."+strconv.Itoa(n), n+1 {
		if _, err := fsys.Stat(name); errors.Is(err, ErrNotExist) {
			return name, nil
		} else if err != nil {
			return "", err
		}
	}
}

// Copy writes the bytes of the file from, starting at offset off, to the file to, with the
// same permissions. The copy appears whole and durable, or not at all.
func Copy(fsys FS, from string, off int64, to string) error {
	src, err := Open(fsys, from)
	if err != nil {
		return err
	}
	defer src.Close()
	if _, err := src.Seek(off, io.SeekStart); err != nil {
		return err
	}
	return ReplaceFile(fsys, to, tempName(to), cmp.Or(Perm(fsys, from), 0o600), func(w io.Writer) error {
		_, err := io.Copy(w, src)
		return err
	})
}

// MkdirDurable creates dir and its missing parents, and syncs them so that they survive a crash.
func MkdirDurable(fsys FS, dir string, perm fs.FileMode) error {
	parent := filepath.Dir(filepath.Clean(dir))
	if _, err := fsys.Stat(dir); !errors.Is(err, ErrNotExist) || parent == dir {
		return err
	}
	if err := MkdirDurable(fsys, parent, perm); err != nil {
		return err
	}
	if err := fsys.MkdirAll(dir, perm); err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}
