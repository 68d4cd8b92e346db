package offheap

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// refusesHugePages reports whether Linux has been told to make no huge page at the address of r.
func refusesHugePages(t *testing.T, s *Space, r Ref) bool {
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	address, inside := uintptr(s.Ptr(r)), false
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

// Linux would make the last chunk a huge page again within seconds, and take back what Relax has released.
func TestReleasedTailStaysSmall(t *testing.T) {
	if _, err := os.Stat("/sys/kernel/mm/transparent_hugepage"); err != nil {
		t.Skip("this kernel has no huge pages")
	}
	h := newTestHeap(t)
	s := h.space
	h.Alloc(hugeFrom+chunkSize/2, Values)
	last := h.Alloc(2*MaxSlab, Values)
	for range patience + 1 {
		s.Relax()
	}
	if !refusesHugePages(t, s, last) {
		t.Error("the last chunk may become a huge page while nothing grows")
	}
	h.Alloc(2*MaxSlab, Values)
	s.Relax()
	if refusesHugePages(t, s, last) {
		t.Error("the last chunk stays small although the data grows")
	}
}
