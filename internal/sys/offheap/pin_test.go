package offheap

import (
	"bytes"
	"testing"

	"sigrun/internal/base/rng"
)

func smallSpace(t *testing.T) *Space {
	s, err := NewSpace(Options{Reserve: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// TestPins borrows, clones, pins, changes and frees at random, through two heaps. Every pin and
// every owner keeps seeing its own bytes, and in the end all memory is back.
func TestPins(t *testing.T) {
	const size = PinMin + 100
	type user struct {
		pin  Pin
		ref  Ref
		view []byte
		fill byte
	}
	s, src := smallSpace(t), rng.New(1)
	heaps := [2]*Heap{NewHeap(s, 0), NewHeap(s, 1)}
	var users [8]user
	leave := func(u *user, h *Heap) {
		if bytes.Count(u.view, []byte{u.fill}) != len(u.view) {
			t.Fatal("bytes changed under their user")
		}
		u.pin.Release()
		if u.ref != 0 {
			h.Free(u.ref, Values)
		}
		*u = user{}
	}
	write := func(u *user, view []byte, fill int) {
		u.view, u.fill = view, byte(fill)
		copy(view, bytes.Repeat([]byte{u.fill}, size))
	}
	adopted := 0
	for step := range 1500 {
		u, other, h := &users[src.Uint64()%8], &users[src.Uint64()%8], heaps[src.Uint64()%2]
		leave(u, h)
		switch op := src.Uint64() % 4; {
		case op == 0 || other.view == nil:
			b, pin, _ := s.Borrow(size + 64)
			u.pin = pin
			write(u, b[step%3*4:][:size], step)
		case op == 1:
			r := h.Clone(other.view)
			*u = (user{ref: r, view: s.Bytes(r, size), fill: other.fill})
			if &u.view[0] == &other.view[0] {
				adopted++
			}
		case op == 2 && other.ref != 0:
			other.ref = h.Writable(other.ref, size)
			clear(s.Bytes(other.ref, h.Size(other.ref)))
			write(other, s.Bytes(other.ref, size), step)
		default:
			pin, _ := s.Pin(other.view)
			*u = user{pin: pin, view: other.view, fill: other.fill}
		}
	}
	for i := range users {
		leave(&users[i], heaps[0])
	}
	if adopted == 0 || s.Pins() != 0 || s.InUse() != 0 || heaps[0].Used() != 0 || heaps[1].Used() != 0 ||
		s.Check() != nil {
		t.Errorf("%d adopted, want some; pins %d, InUse %d, Used %d and %d, want 0; Check: %v",
			adopted, s.Pins(), s.InUse(), heaps[0].Used(), heaps[1].Used(), s.Check())
	}
}

func TestPinRefuses(t *testing.T) {
	s := smallSpace(t)
	h := NewHeap(s, 0)
	h.Free(h.AllocString(PinMin), Values)
	for name, b := range map[string][]byte{
		"the Go heap":                   make([]byte, PinMin),
		"a block that changes in place": s.Bytes(h.Alloc(PinMin, Values), PinMin),
		"a small part of a string":      s.Bytes(h.AllocString(3*PinMin), PinMin),
	} {
		if _, ok := s.Pin(b); ok {
			t.Errorf("Pin accepted %s", name)
		}
	}
}

func TestBorrowLeavesRoomForKeys(t *testing.T) {
	s := smallSpace(t)
	for ok := true; ok; {
		_, _, ok = s.Borrow(3 << 20)
	}
	NewHeap(s, 0).Alloc(8<<20, Values) // panics without room
}

func TestLargeBlocksLeaveNoGaps(t *testing.T) {
	h := NewHeap(smallSpace(t), 0)
	for range 50 {
		h.AllocString(chunkSize/2 + 1) // with a chunk each they would not fit
	}
}
