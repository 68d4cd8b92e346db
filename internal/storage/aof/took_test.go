package aof

import (
	"testing"
	"time"

	"sigrun/internal/sys/vfs"
)

// TestTook checks the latencies that Options.Took gets from a disk that takes 5 ms per write and 7 ms per sync. Syncs
// count only if commands wait for them.
func TestTook(t *testing.T) {
	for policy, want := range map[Policy]map[string]time.Duration{
		Never:  {"aof-write": 5, "aof-write-alone": 5},
		Always: {"aof-write": 5, "aof-write-alone": 5, "aof-fsync-always": 7},
	} {
		x := &faults{}
		r := newRig(t, vfs.NewFaulty(vfs.NewMem(), x.inject), Settings{Policy: policy}, nil)
		x.set(func(op vfs.Op) vfs.Fault {
			switch {
			case onIncr(op, vfs.OpWrite):
				r.clk.Advance(5 * time.Millisecond)
			case onIncr(op, vfs.OpSync):
				r.clk.Advance(7 * time.Millisecond)
			}
			return vfs.Fault{}
		})
		r.timing.Store(true)
		r.push(1)
		r.await()
		x.set(nil)
		got := map[string]time.Duration{}
		r.took.Range(func(event, nanos any) bool {
			got[event.(string)] = nanos.(time.Duration) / time.Millisecond
			return true
		})
		for event, took := range want {
			if got[event] != took {
				t.Errorf("policy %v: %s took %d ms, want %d", policy, event, got[event], took)
			}
		}
		if len(got) != len(want) {
			t.Errorf("policy %v: events = %v, want %v", policy, got, want)
		}
	}
}
