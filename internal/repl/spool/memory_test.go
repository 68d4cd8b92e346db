package spool

import "testing"

func TestMemoryIsCountedUntilLastReaderCloses(t *testing.T) {
	var disk Disk
	s, readers := New(&disk, 2)
	if err := s.Push([]byte("x")); err != nil {
		t.Fatal(err)
	}
	readers[0].Close()
	if disk.Memory() != ChunkSize {
		t.Errorf("Memory with one chunk = %d, want %d", disk.Memory(), ChunkSize)
	}
	for range 2 {
		readers[1].Close()
		if disk.Memory() != 0 {
			t.Errorf("Memory without readers = %d, want 0", disk.Memory())
		}
	}
}
