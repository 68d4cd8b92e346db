package offheap

import (
	"math"
	"strings"
	"testing"
)

func TestReserveFor(t *testing.T) {
	for memory, want := range map[int64]int64{
		0: 1 << 40, 512 << 20: 66 << 30, 16 << 30: 128 << 30, 512 << 30: 1 << 40, math.MaxInt64: 1 << 40,
	} {
		if got := reserveFor(memory); got != want {
			t.Errorf("%d bytes of memory get %d of addresses, want %d", memory, got, want)
		}
	}
}

func TestDefaultReserveFollowsMemory(t *testing.T) {
	if got, limit := DefaultReserve(), reserveFor(machineMemory()); got > limit {
		t.Errorf("the default is %d bytes, want at most %d", got, limit)
	}
}

func TestExhaustionIsExplained(t *testing.T) {
	s, err := NewSpace(Options{Reserve: 4 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	defer func() {
		message, _ := recover().(string)
		if !strings.Contains(message, "4 MiB of addresses") {
			t.Errorf("panic = %q, want it to mention 4 MiB of addresses", message)
		}
	}()
	NewHeap(s, 0).Alloc(5<<20, Values)
}
