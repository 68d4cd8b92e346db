package faults

import (
	"testing"
	"time"

	"sigrun/test/robustness/ledger"
)

// controlCuts is how often a control's power may be cut before it has to have failed.
const controlCuts = 40

// TestControlPower: a server that leaves out what makes files durable loses what
// it may not lose.
func TestControlPower(t *testing.T) {
	lost := func(v *ledger.Verdict) int { return v.Lost }
	for _, c := range []struct {
		name   string
		lacks  string
		broken func(v *ledger.Verdict) int
		cutter func(t *testing.T) *cutter
	}{
		{"always without sync", "AOF sync", lost, alwaysCutter},
		{"everysec without sync", "AOF sync", lost, everySecondCutter},
		{"snapshots without sync", "sync", func(v *ledger.Verdict) int { return v.Damaged }, snapshotCutter},
		{"snapshots without sync of the folder", "folder sync", lost, snapshotCutter},
	} {
		t.Run(c.name, func(t *testing.T) {
			lack(t, c.lacks)
			cutter := c.cutter(t)
			cutter.least = maxLoss // a shorter round could not lose more than is allowed
			v := cutter.cutRepeatedly(controlCuts)
			t.Log(v)
			if c.broken(v) == 0 {
				t.Errorf("the injected bug went undetected in %d power cuts", v.Kills)
			}
		})
	}
}

// TestControlFull: on a full disk a server is seen to leave files behind, and to go
// on when it has to end.
func TestControlFull(t *testing.T) {
	t.Run("temporary files", func(t *testing.T) {
		lack(t, "tidying")
		f := newFullDisk(t, mode("everysec")...)
		f.everySecond(1)
		if len(f.complaints) == 0 {
			t.Error("the temporary files were not noticed")
		}
	})
	t.Run("always", func(t *testing.T) {
		lack(t, "exit")
		if f := fullAlways(t, 5*time.Second); len(f.complaints) == 0 {
			t.Error("the check missed that the server kept running on a full disk")
		}
	})
}
