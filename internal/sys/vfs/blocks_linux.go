package vfs

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func (o osFS) OpenBlocks(path string) (BlockFile, error) {
	f, err := openFile(o.resolve(path), os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	blocks := &osBlocks{osFile: osFile{f}}
	err = control(f, "fcntl", func(fd int) error {
		blocks.fd, blocks.alignment = fd, enableDirectIO(fd)
		return nil
	})
	return blocks, err
}

// DiskUsage is how many bytes of the disk a file takes. With holes that is less than its size.
func DiskUsage(info FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Blocks * 512
	}
	return info.Size()
}

// enableDirectIO returns the alignment that fd needs from now on. That is 1 if it has to use the page cache.
func enableDirectIO(fd int) (alignment int) {
	alignment = BlockSize // kernels before 6.1 do not say what they need
	var stat unix.Statx_t
	err := unix.Statx(fd, "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &stat)
	if err == nil && stat.Mask&unix.STATX_DIOALIGN != 0 {
		alignment = int(max(stat.Dio_offset_align, stat.Dio_mem_align))
	}
	if 1 < alignment && alignment <= BlockSize {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFL, unix.O_DIRECT); err == nil {
			return alignment
		}
	}
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM) // only a hint
	return 1
}

// osBlocks uses direct I/O. Where the file system has none, it drops its pages from the cache after each use.
type osBlocks struct {
	osFile
	fd        int
	alignment int
}

func (f *osBlocks) Alignment() int { return f.alignment }

func (f *osBlocks) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	if f.alignment == 1 {
		// Linux keeps the pages that the range covers only in part.
		page := int64(os.Getpagesize())
		start, end := off&^(page-1), (off+int64(n)+page-1)&^(page-1)
		DropCache(f.osFile, start, max(end-start, page))
	}
	return n, err
}

func (f *osBlocks) WriteAt(b []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(b, off)
	if err == nil && f.alignment == 1 {
		// Only clean pages can be dropped. Waiting also reports a failed write while the caller still has the data.
		err = f.Sync()
		DropCache(f.osFile, off, int64(n))
	}
	return n, err
}

func (f *osBlocks) Allocate(off, n int64) error { return f.fallocate(0, off, n) }

func (f *osBlocks) Deallocate(off, n int64) error {
	return f.fallocate(unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, n)
}

func (f *osBlocks) fallocate(mode uint32, off, n int64) error {
	err := control(f.File, "fallocate", func(fd int) error { return unix.Fallocate(fd, mode, off, n) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
