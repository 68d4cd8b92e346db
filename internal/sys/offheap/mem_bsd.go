//go:build unix && !linux

package offheap

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

const mapNoReserve = 0

// machineMemory returns 0 for unknown, because macOS adds swap on demand.
func machineMemory() int64 { return 0 }

func adviseHuge(unsafe.Pointer, uintptr) {}

func adviseSmall(unsafe.Pointer, uintptr) {}

func splitHuge(unsafe.Pointer, uintptr) {}

func collapse(unsafe.Pointer, uintptr) {}

func zeroPages(unsafe.Pointer, uintptr) bool { return false }

func populate(unsafe.Pointer, uintptr) {}

func releasePages(p unsafe.Pointer, size uintptr) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), size), unix.MADV_FREE)
}
