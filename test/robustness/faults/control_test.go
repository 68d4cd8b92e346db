package faults

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

// controlKills is how often a control may be killed before it has to have failed.
const controlKills = 200

// TestControlKill: a server that answers before it has written loses writes, and
// the rig notices, in both modes.
func TestControlKill(t *testing.T) {
	lack(t, "flush")
	for _, policy := range []string{"always", "everysec"} {
		t.Run(policy, func(t *testing.T) {
			// A kill may also lose only what a reader has seen. That is not yet what this control looks for.
			lost := func(v *ledger.Verdict) int { return v.Lost }
			v := killRepeatedly(t, testkit.StartSigrun(t, mode(policy)...), controlKills, lost)
			t.Log(v)
			if v.Lost == 0 {
				t.Errorf("the injected bug lost no acknowledged write in %d kills, want some lost", v.Kills)
			}
		})
	}
}
