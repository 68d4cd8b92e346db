package offheap

import (
	"bytes"
	"testing"
)

func TestMoveStringKeepsItsBytesAndSparesAPin(t *testing.T) {
	s, err := NewSpace(Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	h, want := NewHeap(s, 0), bytes.Repeat([]byte("1234567"), chunkSize)
	n := len(want)
	r := h.AllocString(n)
	copy(s.Bytes(r, n), want)

	r = h.MoveString(r, n, 2*n)
	if !bytes.Equal(s.Bytes(r, n), want) || s.Idle() != 0 {
		t.Fatalf("the moved string differs, or has left idle bytes: %d", s.Idle())
	}
	old := s.Bytes(r, 2*n)
	pin, _ := s.Pin(old)
	defer pin.Release()
	if cost := h.MoveCost(r, n, 3*n); cost != 3*n {
		t.Errorf("moving a pinned string costs %d bytes, want %d", cost, 3*n)
	}
	r = h.MoveString(r, n, 3*n)
	if !bytes.Equal(s.Bytes(r, n), want) || !bytes.Equal(old[:n], want) {
		t.Error("the moved string or the pinned one differs")
	}
}
