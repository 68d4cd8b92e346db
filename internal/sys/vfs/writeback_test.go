package vfs

import (
	"bytes"
	"errors"
	"path/filepath"
	"syscall"
	"testing"
)

// TestWritebackOnDisk: a file of the system takes all bytes on this way, too.
func TestWritebackOnDisk(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	f, err := Create(OS(""), path, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	s := &WritebackFile{File: f}
	want := make([]byte, 3*writebackBytes+1)
	for i := range want {
		want[i] = byte(i >> 12)
	}
	for p := want; len(p) > 0; {
		n, err := s.Write(p[:min(len(p), writebackBytes/3)])
		if err != nil {
			t.Fatal(err)
		}
		p = p[n:]
	}
	if err := errors.Join(s.Sync(), s.Close()); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadFile(OS(""), path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

// TestWriteback: a file is synced each time that some MB are new, and an error of that
// is one of the write.
func TestWriteback(t *testing.T) {
	syncs := 0
	var bad error
	fsys := NewFaulty(NewMem(), func(op Op) (f Fault) {
		if op.Kind == OpSync {
			syncs++
			f.Err = bad
		}
		return f
	})
	f, err := Create(fsys, "/f", 0o600)
	if err != nil {
		t.Fatal(err)
	}
	s := &WritebackFile{File: f}
	block := make([]byte, writebackBytes/4)
	for i := 1; i <= 12; i++ {
		if n, err := s.Write(block); n != len(block) || err != nil || syncs != i/4 {
			t.Fatalf("block %d: %d bytes, %v, %d syncs", i, n, err, syncs)
		}
	}
	bad = syscall.EIO
	if _, err := s.Write(make([]byte, writebackBytes)); !errors.Is(err, syscall.EIO) {
		t.Errorf("a sync that failed: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
