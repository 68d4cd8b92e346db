package script

import "testing"

// unchanged is a Libraries stub with a constant Version. All its other methods panic.
type unchanged struct{ Libraries }

func (unchanged) Version() uint64 { return 7 }

// TestSyncOfUnchangedLibraries checks that sync is cheap when nothing has changed, because FCALL calls it all the time.
func TestSyncOfUnchangedLibraries(t *testing.T) {
	e := New(1, func() Libraries { return unchanged{} })
	e.registry = newRegistry(7)
	if n := testing.AllocsPerRun(100, func() { e.sync(nil) }); n != 0 {
		t.Errorf("sync made %v allocations, want 0", n)
	}
}
