package vfs

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Containers often have single files mounted into them. No rename can replace such a
// file, so it has to be overwritten. That begins only when the new content is complete
// and durable elsewhere, and the disk has proved to have room for it.

// StagedName is the file that holds the new content while the mount point path is being
// overwritten. If it is there later, path may be torn, and FinishStaged repairs it. There
// is none if the directory is read-only.
func StagedName(path string) string { return path + ".staged" }

// replaceStaged overwrites path with the durable file temp.
func replaceStaged(fsys FS, path, temp string) error {
	f, err := fsys.OpenFile(path, Write, 0) // stage nothing for a read-only mount
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	if err := fsys.Rename(temp, StagedName(path)); err != nil {
		return err
	}
	if err := fsys.SyncDir(filepath.Dir(path)); err != nil {
		return err
	}
	return FinishStaged(fsys, path)
}

// FinishStaged overwrites path with its staged content, and removes that. After an error
// the staged file stays.
func FinishStaged(fsys FS, path string) error {
	src, err := Open(fsys, StagedName(path))
	if err != nil {
		return err
	}
	defer src.Close()
	size, err := src.Size()
	if err != nil {
		return err
	}
	err = editFile(fsys, path, func(f File, old int64) error {
		both := min(old, size)
		if err := extend(f, old, func(io.Writer) error { return copyRange(f, src, both, size-both) }); err != nil {
			return err
		}
		return overwrite(f, src, 0, both, size)
	})
	if err != nil {
		return err
	}
	return fsys.Remove(StagedName(path))
}

// replaceWithin overwrites path without any other file: the new content goes behind the
// old one first, and then moves to the front.
func replaceWithin(fsys FS, path string, write func(io.Writer) error) error {
	return editFile(fsys, path, func(f File, old int64) error {
		if err := extend(f, old, write); err != nil {
			return err
		}
		total, err := f.Size()
		if err != nil {
			return err
		}
		return overwrite(f, f, old, total-old, total-old)
	})
}

// editFile calls edit with the open file, positioned at its end, and its size in bytes.
func editFile(fsys FS, path string, edit func(f File, size int64) error) error {
	f, err := fsys.OpenFile(path, ReadWrite, 0)
	if err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err == nil {
		err = edit(f, size)
	}
	return errors.Join(err, f.Close())
}

// extend lets write append to f, which is positioned at its end, size. After an error f
// has that size again.
func extend(f File, size int64, write func(io.Writer) error) error {
	err := write(f)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return errors.Join(err, f.Truncate(size))
	}
	return nil
}

// overwrite copies n bytes at offset off of src to the front of f, and durably ends f at
// size.
func overwrite(f, src File, off, n, size int64) error {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := copyRange(f, src, off, n); err != nil {
		return err
	}
	return cutDurably(f, size)
}

// cutDurably syncs f, and then durably ends it at size.
func cutDurably(f File, size int64) error {
	if err := f.Sync(); err != nil { // the part that is cut off may be the only durable copy
		return err
	}
	if err := f.Truncate(size); err != nil {
		return err
	}
	return f.Sync()
}

func copyRange(dst io.Writer, src io.ReaderAt, off, n int64) error {
	_, err := io.CopyN(dst, io.NewSectionReader(src, off, n), n)
	return err
}

// IsReadOnly reports whether err says that a file or its directory may not be written.
func IsReadOnly(err error) bool {
	return errors.Is(err, ErrPermission) || errors.Is(err, syscall.EROFS)
}

// mountEscapes writes a path as the table of mounts does.
var mountEscapes = strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`)

// IsMountPoint reports whether Linux lists path among the mounts of this process.
func IsMountPoint(fsys FS, path string) bool {
	const mountPoint = 4 // index of the mount point field in a mountinfo line
	table, err := ReadFile(fsys, "/proc/self/mountinfo")
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		return false
	}
	path = mountEscapes.Replace(path)
	for line := range strings.Lines(string(table)) {
		if fields := strings.Split(line, " "); len(fields) > mountPoint && fields[mountPoint] == path {
			return true
		}
	}
	return false
}

// OverwriteText replaces the content of an existing file whose readers skip empty lines. It needs
// no other file, and no room unless the file grows. The text goes in with one write, so a process
// that is killed leaves the old text or the new one. A power cut can tear a text of several blocks.
func OverwriteText(fsys FS, path string, text []byte) error {
	blank := func(n int64) []byte { return bytes.Repeat([]byte("\n"), int(max(n, 0))) }
	return editFile(fsys, path, func(f File, old int64) error {
		size := int64(len(text))
		err := extend(f, old, func(w io.Writer) error {
			_, err := w.Write(blank(size - old))
			return err
		})
		if err != nil {
			return err
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		if _, err := f.Write(slices.Concat(text, blank(old-size))); err != nil {
			return err
		}
		return cutDurably(f, size)
	})
}
