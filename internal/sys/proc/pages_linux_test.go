package proc

import (
	"bytes"
	"testing"
	"unsafe"

	"sigrun/internal/testkit"
)

func TestMappingsAreReadWithLittleGarbage(t *testing.T) {
	heap := uintptr(unsafe.Pointer(&onHeap[0]))
	found := false
	testkit.Allocs(t, 8, func() { // for opening the file; a process has dozens of mappings
		eachMapping(func(from, to uintptr, line []byte) {
			found = found || from <= heap && heap < to && bytes.Contains(line, []byte(" rw-p "))
		})
	})
	if !found {
		t.Errorf("no writable mapping holds the heap's address %#x", heap)
	}
}
