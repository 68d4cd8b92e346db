package offheap

import (
	"bytes"
	"testing"
	"unsafe"
)

func TestScavengeHoles(t *testing.T) {
	const size, blocks = 3 * pageSize, 2000
	h := newTestHeap(t)
	s := h.space
	want := bytes.Repeat([]byte{7}, size)
	var refs [2][]Ref
	for i := range blocks {
		r := h.Alloc(size, Values)
		copy(s.Bytes(r, size), want)
		refs[i%2] = append(refs[i%2], r)
	}
	for _, r := range refs[0] {
		h.Free(r, Values)
	}
	s.ahead.wait()
	s.Scavenge(func(int64) bool {
		s.ReleaseUnused()
		return true
	})
	if s.Idle() != 0 || s.smallBelow == 0 {
		t.Errorf("Idle = %d, smallBelow = %d, want 0 and nonzero", s.Idle(), s.smallBelow)
	}
	for _, r := range refs[1] {
		if !bytes.Equal(s.Bytes(r, size), want) {
			t.Fatal("a block beside a hole has changed")
		}
		h.Free(r, Values)
	}
	s.Scavenge(func(int64) bool { return true }) // the holes join once all are clean
	s.ReleaseUnused()
	if s.smallBelow != 0 {
		t.Errorf("huge pages stay suspended with %d holes", s.holes)
	}
}

func TestAdviceStaysWithinLargeSystemPages(t *testing.T) {
	defer func(size uintptr) { systemPage = size }(systemPage)
	systemPage = 4 * pageSize
	s := newTestHeap(t).space
	for asked, want := range map[[2]uint32][2]uintptr{{4, 3}: {}, {1, 6}: {}, {4, 5}: {4, 4}, {3, 10}: {4, 8}} {
		var got [2]uintptr
		s.advise(func(p unsafe.Pointer, size uintptr) {
			got = [2]uintptr{(uintptr(p) - uintptr(s.base)) / pageSize, size / pageSize}
		}, asked[0], asked[1])
		if got != want {
			t.Errorf("first page and length %v became %v, want %v", asked, got, want)
		}
	}
}

func TestReturnedPagesStayOutOfIdle(t *testing.T) {
	const large, small = 300 * pageSize, 3 * pageSize
	h := newTestHeap(t)
	s := h.space
	first, second := h.Alloc(large, Values), h.Alloc(small, Values)
	h.Free(first, Values)
	s.Scavenge(func(int64) bool { return true })
	h.Free(second, Values) // between returned pages and unused ones
	if s.Idle() != small {
		t.Errorf("%d bytes are idle, want %d", s.Idle(), small)
	}
	before := s.Grown()
	h.Alloc(small, Values)
	h.Alloc(large, Values)
	if grown := s.Grown() - before; grown != large || s.Idle() != 0 {
		t.Errorf("after reuse the space has grown by %d bytes, want %d; %d are idle", grown, large, s.Idle())
	}
}

func TestCleanAndDirtyPagesJoinWhenAddressesRunOut(t *testing.T) {
	s, err := NewSpace(Options{Reserve: 3 * chunkSize})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	h := NewHeap(s, 0)
	h.Free(h.Alloc(3<<20, Values), Values)
	h.Alloc(5<<20, Values)
	if err := s.Check(); err != nil {
		t.Error(err)
	}
}
