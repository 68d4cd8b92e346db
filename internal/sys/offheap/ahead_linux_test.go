package offheap

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refusesHugePages reports whether Linux has been told to make no huge page at p.
func refusesHugePages(t *testing.T, p unsafe.Pointer) bool {
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	address, inside := uintptr(p), false
	for line := range strings.Lines(string(maps)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err == nil {
			inside = from <= address && address < to
		} else if inside && strings.HasPrefix(line, "VmFlags:") {
			return strings.Contains(line, " nh")
		}
	}
	t.Fatal("the block is in no mapping")
	return false
}

// takesAdvice is false for a kernel without huge pages, and under QEMU, which drops the advice.
func takesAdvice(t *testing.T) bool {
	page, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(page)
	return unix.Madvise(page, unix.MADV_NOHUGEPAGE) == nil && refusesHugePages(t, unsafe.Pointer(&page[0]))
}

// Linux would make the last chunk a huge page again within seconds, and take back what ReleaseUnused has released.
func TestReleasedTailStaysSmall(t *testing.T) {
	if !takesAdvice(t) {
		t.Skip("this system takes no advice on huge pages")
	}
	h := newTestHeap(t)
	s := h.space
	h.Alloc(hugeFrom+chunkSize/2, Values)
	last := h.Alloc(2*MaxSlab, Values)
	for range idleCallsBeforeRelease + 1 {
		s.ReleaseUnused()
	}
	if !refusesHugePages(t, s.Ptr(last)) {
		t.Error("the last chunk may become a huge page while nothing grows")
	}
	h.Alloc(2*MaxSlab, Values)
	s.ReleaseUnused()
	if refusesHugePages(t, s.Ptr(last)) {
		t.Error("the last chunk stays small although the data grows")
	}
}
