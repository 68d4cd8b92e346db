package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// CachedBytes is how much of a file is in the page cache.
func CachedBytes(path string) (float64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return 0, err
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, fmt.Errorf("mapping %s: %w", path, err)
	}
	defer unix.Munmap(mapped)

	pageSize := os.Getpagesize()
	pages := make([]byte, (len(mapped)+pageSize-1)/pageSize)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		return 0, fmt.Errorf("mincore of %s: %w", path, errno)
	}
	cached := 0
	for _, page := range pages {
		cached += int(page & 1)
	}
	return float64(cached * pageSize), nil
}

// DropFromCache writes the files below dir to the disk, and removes them from the page cache.
func DropFromCache(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = dropFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // its server has just removed it
			return nil
		}
		return err
	})
}

func dropFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}

// DiskReadBytes is how much a process has read from disks. What it has found in the page cache does not count.
func DiskReadBytes(pid int) (float64, error) {
	return numberAfter(fmt.Sprintf("/proc/%d/io", pid), "read_bytes:")
}

// TimeDirectReads reads the page at each of the offsets with direct I/O, and returns the microseconds of each read.
func TimeDirectReads(path string, offsets []int64) (micros []float64, err error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	page, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, err
	}
	defer unix.Munmap(page)

	for _, offset := range offsets {
		began := time.Now()
		if _, err := f.ReadAt(page, offset-offset%int64(len(page))); err != nil {
			return nil, err
		}
		micros = append(micros, time.Since(began).Seconds()*1e6)
	}
	return micros, nil
}
