package offheap

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

const mapNoReserve = unix.MAP_NORESERVE

// machineMemory returns the bytes of RAM and swap, or 0 if the system does not say. It avoids /proc/meminfo, where some
// containers show their current limit instead.
func machineMemory() int64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return (int64(info.Totalram) + int64(info.Totalswap)) * int64(info.Unit)
}

// adviseHuge asks for huge pages, and ignores a refusal. A lookup in a large table touches a few random cache lines,
// and with small pages each is a TLB miss.
func adviseHuge(p unsafe.Pointer, size uintptr) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), size), unix.MADV_HUGEPAGE)
}

// adviseSmall undoes adviseHuge for pages that are not huge yet.
func adviseSmall(p unsafe.Pointer, size uintptr) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), size), unix.MADV_NOHUGEPAGE)
}

// splitHuge breaks up the huge page around p. If a part of one is merely released, the
// resident size falls, but the control group pays for all of it until memory runs short.
func splitHuge(p unsafe.Pointer, _ uintptr) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), 1), unix.MADV_COLD)
}

// releasePages tells the system that the contents of the pages are not needed.
func releasePages(p unsafe.Pointer, size uintptr) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), size), unix.MADV_DONTNEED)
}

// zeroPages makes the pages read as zero without touching them, and reports whether it could.
func zeroPages(p unsafe.Pointer, size uintptr) bool {
	return unix.Madvise(unsafe.Slice((*byte)(p), size), unix.MADV_DONTNEED) == nil
}

// populate has the system provide memory for the pages now. Systems too old for
// it do so when they are used.
func populate(p unsafe.Pointer, size uintptr) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), size), unix.MADV_POPULATE_WRITE)
}

// collapse copies small pages to huge ones. It does nothing if the kernel is too old or has no free
// huge page. A thread that touches the pages meanwhile has to wait. To keep that wait short,
// collapse first allocates, clears and frees the huge pages, so that the kernel has them at hand.
func collapse(p unsafe.Pointer, size uintptr) {
	if spare, err := reserve(size, size); err == nil {
		if commit(spare, size) == nil {
			adviseHuge(spare, size)
			populate(spare, size)
		}
		_ = release(spare, size)
	}
	_ = unix.Madvise(unsafe.Slice((*byte)(p), size), unix.MADV_COLLAPSE)
}
