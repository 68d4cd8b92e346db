package bigbuf

import (
	"math"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// mapPiece is how many bytes go back to the system in one call. Threads that need a new page
// may have to wait for it.
const mapPiece = 8 << 20

// mapPages returns size bytes that take no memory before they are written; nil if the system
// refuses.
func mapPages(size int) []byte {
	p, err := unix.MmapPtr(-1, 0, nil, uintptr(size), unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		return nil
	}
	return unsafe.Slice((*byte)(p), size)
}

// remapPages enlarges mapping b, perhaps at another address; nil if it stays as it was.
func remapPages(b []byte, size int) []byte {
	p, err := unix.MremapPtr(unsafe.Pointer(&b[0]), uintptr(len(b)), nil, uintptr(size), unix.MREMAP_MAYMOVE)
	if err != nil {
		return nil
	}
	return unsafe.Slice((*byte)(p), size)
}

// unmapPages ends mapping b, of which about used bytes were written.
func unmapPages(b []byte, used int) {
	for at := 0; at+mapPiece < used; at += mapPiece {
		dropPages(b[at : at+mapPiece])
	}
	if unix.MunmapPtr(unsafe.Pointer(&b[0]), uintptr(len(b))) != nil {
		dropPages(b) // the process is at its limit of mappings; only the addresses are lost
	}
}

// dropPages gives the memory of b back and keeps its addresses.
func dropPages(b []byte) { _ = unix.Madvise(b, unix.MADV_DONTNEED) }

// freeAddresses reports whether unused addresses cost nothing. Under RLIMIT_AS, or with strict
// overcommit, they would be taken from the keys.
var freeAddresses = sync.OnceValue(func() bool {
	b := mapPages(min(1<<43, math.MaxInt))
	if b != nil {
		unmapPages(b, 0)
	}
	return b != nil
})

// mapArena returns the addresses of an arena, or nil.
func mapArena() []byte {
	if !freeAddresses() {
		return nil
	}
	b := mapPages(arenaSize)
	if b != nil {
		_ = unix.Madvise(b, unix.MADV_DONTDUMP)
		_ = unix.Madvise(b[:arenaSmall], unix.MADV_NOHUGEPAGE)
		_ = unix.Madvise(b[arenaSmall:], unix.MADV_HUGEPAGE)
	}
	return b
}
