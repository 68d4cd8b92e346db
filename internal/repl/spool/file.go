package spool

import (
	"fmt"
	"io"
	"path/filepath"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
)

// file is a temporary file of slots, each ChunkSize bytes long. It is created when the
// first slot is needed, and is never synced.
type file struct {
	disk   *Disk
	f      vfs.File
	path   string  // "" once the name is removed
	size   int64   // counted in disk.used
	unused []int64 // offsets of free slots
}

// write stores b in a free slot and returns its offset.
func (f *file) write(b []byte) (offset int64, err error) {
	if len(f.unused) == 0 {
		if err := f.grow(); err != nil {
			return 0, err
		}
	}
	last := len(f.unused) - 1
	offset = f.unused[last]
	if _, err := f.f.Seek(offset, io.SeekStart); err != nil {
		return 0, err
	}
	if _, err := f.f.Write(b); err != nil {
		return 0, err
	}
	f.unused = f.unused[:last]
	return offset, nil
}

func (f *file) grow() error {
	var err error
	switch used := f.disk.used.Add(ChunkSize); {
	case used > f.disk.Limit():
		err = ErrFull
	case used > f.disk.FS.Available(f.disk.Dir()): // the AOF and snapshots need the same disk
		err = ErrDiskShare
	default:
		err = f.open()
	}
	if err != nil {
		f.disk.used.Add(-ChunkSize)
		return err
	}
	f.free(f.size)
	f.size += ChunkSize
	return nil
}

func (f *file) open() error {
	if f.f != nil {
		return nil
	}
	path := filepath.Join(f.disk.Dir(), "temp-spill-"+rng.Hex(16))
	opened, err := f.disk.FS.OpenFile(path, vfs.ReadWrite|vfs.MakeNew|vfs.Exclusive, 0o600)
	if err != nil {
		return err
	}
	// Unlink the file now, so that it is deleted even if the process is killed. Windows does not allow that.
	f.f = opened
	if f.disk.FS.Remove(path) != nil {
		f.path = path
	}
	return nil
}

func (f *file) read(buf []byte, offset int64) error {
	if n, err := f.f.ReadAt(buf, offset); n < len(buf) {
		return fmt.Errorf("reading %s at offset %d: %v", f.f.Name(), offset, err) // not %w, to hide io.EOF
	}
	return nil
}

func (f *file) free(offset int64) { f.unused = append(f.unused, offset) }

// close ignores errors, because nobody needs the content any more.
func (f *file) close() {
	if f.f != nil {
		_ = f.f.Close()
	}
	if f.path != "" {
		_ = f.disk.FS.Remove(f.path)
	}
	f.disk.used.Add(-f.size)
	*f = file{disk: f.disk}
}
