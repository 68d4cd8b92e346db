package vfs

import (
	"bytes"
	"errors"
	"path/filepath"
	"syscall"
	"testing"
)

// TestWritebackOnDisk checks that all bytes written through a WritebackFile reach a real file.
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
		t.Errorf("read %d bytes, %v, want the %d bytes written", len(got), err, len(want))
	}
}

// TestWriteback checks that the file is flushed every writebackBytes, and that Write returns a flush error.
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
			t.Fatalf("block %d: %d bytes, %v, %d syncs; want %d, nil, %d", i, n, err, syncs, len(block), i/4)
		}
	}
	bad = syscall.EIO
	if _, err := s.Write(make([]byte, writebackBytes)); !errors.Is(err, syscall.EIO) {
		t.Errorf("Write with a failing flush = %v, want EIO", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
