package bigbuf

import (
	"math"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/vfs"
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

// allArenas is how many bytes of addresses the arenas may take together.
const allArenas = min(arenasMax*arenaSize, math.MaxInt)

// freeAddresses reports whether unused addresses cost nothing. Under RLIMIT_AS, or with strict
// overcommit, they would be taken from the keys.
var freeAddresses = sync.OnceValue(func() bool {
	if knownUnlimited(vfs.OS("")) && hasHighAddresses() {
		return true
	}
	// A trial is the last resort. An emulator such as QEMU would need tens of gigabytes to keep track of its pages.
	b := mapPages(allArenas)
	if b != nil {
		unmapPages(b, 0)
	}
	return b != nil
})

// knownUnlimited reports whether the system says that it does not limit unused mappings.
func knownUnlimited(fs vfs.FS) bool {
	for _, resource := range []int{unix.RLIMIT_AS, unix.RLIMIT_DATA} {
		var limit unix.Rlimit
		if unix.Getrlimit(resource, &limit) != nil || limit.Cur != unix.RLIM_INFINITY {
			return false
		}
	}
	const strict = "2\n"
	mode, err := vfs.ReadFile(fs, "/proc/sys/vm/overcommit_memory")
	return err == nil && string(mode) != strict
}

// hasHighAddresses reports whether a page can lie beyond allArenas. Some kernels for Arm have only 39 bits.
func hasHighAddresses() bool {
	hint := unsafe.Add(nil, allArenas)
	p, err := unix.MmapPtr(-1, 0, hint, Min, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return false
	}
	_ = unix.MunmapPtr(p, Min)
	return uintptr(p) >= allArenas
}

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
