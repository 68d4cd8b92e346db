package vfs

import (
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A file system without direct I/O must not fill the page cache either.
func TestBlocksLeaveThePageCache(t *testing.T) {
	dir := t.TempDir()
	var fileSystem unix.Statfs_t
	if err := unix.Statfs(dir, &fileSystem); err != nil || fileSystem.Type == unix.TMPFS_MAGIC {
		t.Skipf("the pages are the only copy of a file in %s: %v", dir, err)
	}
	file, err := openFile(dir+"/blocks", unix.O_RDWR|unix.O_CREAT, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	f := &osBlocks{osFile: osFile{file}, fd: int(file.Fd()), alignment: 1}
	defer f.Close()
	if err := unix.Fadvise(f.fd, 0, 0, unix.FADV_RANDOM); err != nil {
		t.Fatal(err)
	}
	const size = 1 << 20
	if _, err := f.WriteAt(AlignedBuffer(size), 0); err != nil {
		t.Fatal(err)
	}
	for off := int64(100); off < size-BlockSize; off += 5000 {
		if _, err := f.ReadAt(make([]byte, 1000), off); err != nil {
			t.Fatal(err)
		}
	}

	mapped, err := unix.Mmap(f.fd, 0, size, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Munmap(mapped) }()
	pages := make([]byte, size/unix.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), size,
		uintptr(unsafe.Pointer(&pages[0])))
	cached := 0
	for _, page := range pages {
		cached += int(page & 1)
	}
	if errno != 0 || cached > len(pages)/2 { // dropping is only a hint
		t.Errorf("%d of %d pages are cached (%v), want at most half", cached, len(pages), errno)
	}
}
