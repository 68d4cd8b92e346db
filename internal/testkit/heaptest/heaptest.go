// Package heaptest gives a test its own off-heap allocator and checks it for leaks.
package heaptest

import "sigrun/internal/sys/offheap"

// reserve is the address space reserved for a heap, in bytes.
const reserve = 1 << 33

// TB is the subset of testing.TB that this package needs. *rapid.T implements it too.
type TB interface {
	Helper()
	Cleanup(f func())
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// New returns a heap that is closed when the test ends. The test fails if memory is still allocated then.
func New(t TB) *offheap.Heap {
	t.Helper()
	return open(t, true)
}

// NewLoose is New without the leak check.
func NewLoose(t TB) *offheap.Heap {
	t.Helper()
	return open(t, false)
}

func open(t TB, strict bool) *offheap.Heap {
	t.Helper()
	s, err := offheap.NewSpace(offheap.Options{Reserve: reserve})
	if err != nil {
		t.Fatal(err)
	}
	h := offheap.NewHeap(s, 1)
	t.Cleanup(func() {
		left := h.Used()
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if strict && left != 0 { // Fatalf, because rapid ignores Errorf in a cleanup
			t.Fatalf("%d bytes were not freed", left)
		}
	})
	return h
}
