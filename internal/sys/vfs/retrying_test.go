package vfs

import (
	"context"
	"errors"
	"syscall"
	"testing"
)

func TestRetryingFSWaitsOnlyForDescriptors(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx         context.Context
		fault, want error
	}{
		{t.Context(), syscall.EMFILE, nil},
		{t.Context(), syscall.ENFILE, nil},
		{t.Context(), syscall.EIO, syscall.EIO},
		{ended, syscall.EMFILE, syscall.EMFILE},
	} {
		faults := 0
		p := RetryingFS{Context: c.ctx, FS: NewFaulty(NewMem(), func(Op) (f Fault) {
			faults--
			if faults >= 0 {
				f.Err = c.fault
			}
			return f
		})}
		for name, operation := range map[string]func() error{
			"OpenFile": func() error { _, err := Create(p, "/file", 0o600); return err },
			"List":     func() error { _, err := p.List("/"); return err },
			"SyncDir":  func() error { return p.SyncDir("/") },
		} {
			faults = 3
			if err := operation(); !errors.Is(err, c.want) {
				t.Errorf("%s after %v: got %v, want %v", name, c.fault, err, c.want)
			}
		}
	}
}
