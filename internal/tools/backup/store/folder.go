package store

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path/filepath"

	"sigrun/internal/sys/vfs"
)

// Folder is a Store in a file system. It need not exist yet. Its files are private, unless the setgid bit of the
// folder says that they are meant for its group.
type Folder struct {
	FS   vfs.FS
	Path string
}

// String implements Store.
func (f Folder) String() string { return f.Path }

// Put implements Store.
func (f Folder) Put(_ context.Context, name string, write func(io.Writer) error) error {
	path := filepath.Join(f.Path, name)
	dir := filepath.Dir(path)
	perm := fs.FileMode(0o700)
	if info, err := f.FS.Stat(f.Path); err == nil && info.Mode()&fs.ModeSetgid != 0 {
		perm = 0o750
	}
	if err := vfs.MkdirDurable(f.FS, dir, perm); err != nil {
		return err
	}
	err := vfs.ReplaceFile(sharedFS{f.FS}, path, path+Unfinished, perm&0o666, write)
	if err != nil {
		_ = f.FS.Remove(dir) // succeeds only if the folder is empty
	}
	return err
}

// sharedFS is a file system in which another run may remove a file and its folder as soon as the file has been renamed
// into place, which is before the folder is synced. That is the same as a removal just after Put, and so no error.
type sharedFS struct{ vfs.FS }

// SyncDir implements vfs.FS.
func (s sharedFS) SyncDir(dir string) error { return unlessMissing(s.FS.SyncDir(dir)) }

// Open implements Store.
func (f Folder) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return vfs.OpenData(f.FS, filepath.Join(f.Path, name))
}

// List implements Store.
func (f Folder) List(_ context.Context, wanted func(string) bool) (files []File, err error) {
	folders, err := f.FS.List(f.Path)
	if err != nil {
		return nil, unlessMissing(err)
	}
	for _, folder := range folders {
		if !folder.IsDir() || !wanted(folder.Name()) {
			continue
		}
		entries, err := f.FS.List(filepath.Join(f.Path, folder.Name()))
		if errors.Is(err, vfs.ErrPermission) {
			files = append(files, File{Name: folder.Name() + "/", Denied: true})
			continue
		}
		if unlessMissing(err) != nil {
			return nil, err
		}
		for _, e := range entries {
			files = append(files, File{Name: folder.Name() + "/" + e.Name(), Size: e.Size(), Modified: e.ModTime()})
		}
	}
	return files, nil
}

// Remove implements Store. Removing a folder's last file also removes the folder.
func (f Folder) Remove(_ context.Context, file File) error {
	path := filepath.Join(f.Path, file.Name)
	err := f.FS.Remove(path)
	_ = f.FS.Remove(filepath.Dir(path)) // succeeds only if the folder is empty
	return unlessMissing(err)
}

func unlessMissing(err error) error {
	if errors.Is(err, vfs.ErrNotExist) {
		return nil
	}
	return err
}
