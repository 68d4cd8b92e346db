package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"
)

// Open opens path for reading.
func Open(fsys FS, path string) (File, error) { return fsys.OpenFile(path, Read, 0) }

// ErrNotRegular is the error of StatData and OpenData.
var ErrNotRegular = errors.New("not a regular file")

// StatData describes a data file. For a pipe, socket or device it returns ErrNotRegular, because opening or reading one
// could block forever. A directory is accepted here and fails when it is read.
func StatData(fsys FS, path string) (FileInfo, error) {
	const endless = fs.ModeNamedPipe | fs.ModeSocket | fs.ModeDevice | fs.ModeIrregular
	info, err := fsys.Stat(path)
	if err == nil && info.Mode()&endless != 0 {
		err = &fs.PathError{Op: "open", Path: path, Err: ErrNotRegular}
	}
	return info, err
}

// OpenData opens path, which StatData accepts, for reading.
func OpenData(fsys FS, path string) (File, error) {
	if _, err := StatData(fsys, path); err != nil {
		return nil, err
	}
	return Open(fsys, path)
}

// Create opens path for reading and writing, empty, creating it if it is
// missing.
func Create(fsys FS, path string, perm fs.FileMode) (File, error) {
	return fsys.OpenFile(path, ReadWrite|MakeNew|Trunc, perm)
}

// OpenAppend opens path for writing at its end, creating it if it is missing.
func OpenAppend(fsys FS, path string, perm fs.FileMode) (File, error) {
	return fsys.OpenFile(path, Write|Append|MakeNew, perm)
}

// ReadFile returns the whole content of path. The caller owns the bytes.
func ReadFile(fsys FS, path string) ([]byte, error) {
	f, err := Open(fsys, path)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, errors.Join(err, f.Close())
}

// Exists reports whether there is something at path. An error other than ErrNotExist
// counts as yes: better to fail on opening than to overwrite.
func Exists(fsys FS, path string) bool {
	_, err := fsys.Stat(path)
	return !errors.Is(err, ErrNotExist)
}

// Glob returns the paths that match pattern, sorted. Only the last element may
// hold wildcards, in the syntax of filepath.Match. A missing directory matches
// nothing.
func Glob(fsys FS, pattern string) ([]string, error) {
	dir, last := filepath.Split(pattern)
	if dir == "" {
		dir = "."
	}
	if _, err := filepath.Match(last, ""); err != nil {
		return nil, err
	}
	list, err := fsys.List(dir)
	if errors.Is(err, ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []string
	for _, e := range list {
		if ok, _ := filepath.Match(last, e.Name()); ok {
			out = append(out, filepath.Join(filepath.Dir(pattern), e.Name()))
		}
	}
	return out, nil
}

// Perm is the mode of the file at path; 0 if there is none.
func Perm(fsys FS, path string) fs.FileMode {
	info, err := fsys.Stat(path)
	if err != nil {
		return 0
	}
	return info.Mode().Perm()
}

// IsNoSpace reports whether err says that the disk or the quota is full.
func IsNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, errQuota)
}

// Reason is the system's own text for err without operation and path, as C
// programs print it: "No such file or directory".
func Reason(err error) string {
	var no syscall.Errno
	switch {
	case err == nil:
		return "Success"
	case errors.As(err, &no):
		return capital(no.Error())
	case errors.Is(err, ErrNotExist):
		return capital(syscall.ENOENT.Error())
	case errors.Is(err, io.ErrShortWrite):
		return "Short write"
	}
	var pe *fs.PathError
	if errors.As(err, &pe) {
		err = pe.Err
	}
	return capital(err.Error())
}

// Step is the operation that err says has failed: "open", "write", "sync", "rename"
// and so on; "" if it doesn't say.
func Step(err error) string {
	var pe *fs.PathError
	var le *os.LinkError
	switch {
	case errors.As(err, &pe):
		return pe.Op
	case errors.As(err, &le):
		return le.Op
	}
	return ""
}

func capital(s string) string {
	r, n := utf8.DecodeRuneInString(s)
	if n == 0 || unicode.IsUpper(r) {
		return s
	}
	return strings.ToUpper(string(r)) + s[n:]
}

// SameFile reports whether two results of FS.Stat describe one file, and not just equal ones. The earlier file must
// have stayed open, because a new file may otherwise take its identity.
func SameFile(a, b FileInfo) bool {
	if node, inMemory := a.Sys().(*memNode); inMemory {
		return node == b.Sys()
	}
	return os.SameFile(a, b)
}
