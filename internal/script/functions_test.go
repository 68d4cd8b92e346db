package script

import "testing"

// unchanged is libraries that may only be asked for their version: anything else panics.
type unchanged struct{ Libraries }

func (unchanged) Version() uint64 { return 7 }

// TestSyncOfUnchangedLibraries: each FCALL syncs, so that must not depend on how many libraries there are.
func TestSyncOfUnchangedLibraries(t *testing.T) {
	e := New(1, func() Libraries { return unchanged{} })
	e.registry = newRegistry(7)
	if n := testing.AllocsPerRun(100, func() { e.sync(nil) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
