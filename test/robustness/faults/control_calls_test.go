package faults

import (
	"syscall"
	"testing"

	"sigrun/test/robustness/disks"
	"sigrun/test/robustness/variants"
)

// TestControlCalls: a server that does not listen to errors, or whose clients wait
// for syncs, is found out.
func TestControlCalls(t *testing.T) {
	t.Run("write", func(t *testing.T) {
		lack(t, "write errors")
		if err := failingWrite(t); err == nil {
			t.Error("a write that failed and was forgotten was not noticed")
		}
	})
	t.Run("sync with always", func(t *testing.T) {
		lack(t, "sync errors")
		if err := failingSyncAlways(t, 5); err == nil {
			t.Error("a sync that failed and was forgotten was not noticed")
		}
	})
	t.Run("sync with everysec", func(t *testing.T) {
		lack(t, "sync errors")
		if err := failingSyncEverySecond(t); err == nil {
			t.Error("a sync that failed and was forgotten was not noticed")
		}
	})
	t.Run("slow sync", func(t *testing.T) {
		lack(t, "patience")
		if longest, _ := slowSyncs(t); longest < slowSync()/2 {
			t.Errorf("the longest wait was %v, want at least %v", longest, slowSync()/2)
		}
	})
}

// failingWrite has the fifth write of a server fail that ends right after it.
func failingWrite(t *testing.T) error {
	inject(t, fault{kind: "write", place: variants.AppendToAOF, nth: 5, errno: syscall.EIO})
	defer noInjection()
	l := &life{t: t, dir: disks.QuickDir(t, lifeBytes), args: mode("always"), logged: true}
	if err := steps(l.starting(), l.setting(5)); err != nil {
		return err
	}
	l.p.kill()
	noInjection()
	return l.judge()
}
