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
		t.Errorf("%d bytes with one chunk", disk.Memory())
	}
	for range 2 {
		readers[1].Close()
		if disk.Memory() != 0 {
			t.Errorf("%d bytes without readers", disk.Memory())
		}
	}
}
