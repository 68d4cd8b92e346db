package config

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/sys/vfs"
)

// FS is what config needs of the file system. Names given to it are absolute.
type FS interface {
	// ReadFile is the content of a file.
	ReadFile(name string) ([]byte, error)
	// WriteFileAtomic replaces a file: after a crash there is the old or the
	// new one, and after a return without error the new one.
	WriteFileAtomic(name string, data []byte, perm fs.FileMode) error
	// WriteFileAnyhow is WriteFileAtomic where that is possible. Otherwise it overwrites the file.
	WriteFileAnyhow(name string, text []byte, perm fs.FileMode) error
	// Perm is the mode of a file; 0 if there is none.
	Perm(name string) fs.FileMode
	// Glob lists the names that match pattern in ascending order.
	Glob(pattern string) ([]string, error)
	// ResolveDir is the full name of a directory that must exist.
	ResolveDir(dir string) (string, error)
}

// Files adapts fsys to the FS interface.
func Files(fsys vfs.FS) FS { return files{fsys} }

type files struct{ fsys vfs.FS }

func (f files) ReadFile(name string) ([]byte, error) { return vfs.ReadFile(f.fsys, name) }

func (f files) Perm(name string) fs.FileMode { return vfs.Perm(f.fsys, name) }

// Glob allows wildcards in the names of folders too, as glob(3) does.
func (f files) Glob(pattern string) (names []string, err error) {
	dir := filepath.Dir(pattern)
	if !strings.ContainsAny(dir, wildcards) || vfs.Exists(f.fsys, dir) {
		return vfs.Glob(f.fsys, pattern)
	}
	dirs, err := f.Glob(dir)
	for _, dir := range dirs {
		found, _ := vfs.Glob(f.fsys, filepath.Join(dir, filepath.Base(pattern))) // dir may be a file
		names = append(names, found...)
	}
	slices.Sort(names)
	return names, err
}

const wildcards = "*?["

func (f files) WriteFileAtomic(name string, data []byte, perm fs.FileMode) error {
	return vfs.WriteFileAtomic(f.fsys, name, data, perm)
}

func (f files) WriteFileAnyhow(name string, text []byte, perm fs.FileMode) error {
	if vfs.IsMountPoint(f.fsys, name) {
		return vfs.OverwriteText(f.fsys, name, text)
	}
	err := f.WriteFileAtomic(name, text, perm)
	if err != nil && vfs.Exists(f.fsys, name) {
		return vfs.OverwriteText(f.fsys, name, text)
	}
	return err
}

func (f files) ResolveDir(dir string) (string, error) {
	info, err := f.fsys.Stat(dir)
	if err != nil {
		return "", err
	}
	if !info.IsDir() {
		return "", &fs.PathError{Op: "chdir", Path: dir, Err: errNotDir}
	}
	return filepath.Clean(dir), nil
}

var errNotDir = errors.New("not a directory")

// machine gives a Store access to the file system, the working directory and the memory limit.
type machine struct {
	opt *Options
	dir string
}

func (s *Store) machine() machine { return machine{&s.opt, s.value(Dir).str} }

// input prepares words for a setting whose present value is old.
func (m machine) input(words []string, old stored) input {
	return input{words: words, old: old, fs: m.opt.FS, curDir: m.dir, memory: m.opt.Memory}
}

// absolute resolves name relative to the current value of the dir setting.
func (m machine) absolute(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(m.dir, name)
}

var errNoFS = errors.New("no file system")

func (m machine) readFile(name string) ([]byte, error) {
	if m.opt.FS == nil {
		return nil, errNoFS
	}
	return m.opt.FS.ReadFile(name)
}

// expand lists the files that an include line names. A malformed pattern matches nothing, but a folder
// that may not be read is an error.
func (m machine) expand(name string) ([]string, error) {
	if !strings.ContainsAny(name, wildcards) || m.opt.FS == nil {
		return []string{name}, nil
	}
	names, err := m.opt.FS.Glob(m.absolute(name))
	if errors.Is(err, vfs.ErrPermission) {
		return nil, err
	}
	return names, nil
}
