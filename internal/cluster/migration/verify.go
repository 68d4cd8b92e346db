package migration

import (
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
)

// The states that a job passes before its end, in order.
var (
	exportStates = []State{
		Connecting, Authenticating, Establishing,
		WaitingToSnapshot, Snapshotting, Replicating,
		WaitingToPause, FailoverPaused, FailoverGranted,
	}
	importStates = []State{WaitingForAck, ReceivingSnapshot, WaitingForPaused, FailoverRequested, FailoverGranted}
)

// mayEnter reports whether the state next can follow that of j.
func mayEnter(j *Job, next State) bool {
	states := importStates
	if j.Export {
		states = exportStates
	}
	from := slices.Index(states, j.State)
	to := slices.Index(states, next)
	switch {
	case j.Finished():
		return false
	case next == FailoverGranted:
		return from == to-1
	case to >= 0:
		return from >= 0 && from < to
	}
	return true
}

// expect records a broken invariant for Verify instead of panicking. The remote node controls the order of events, and
// must not be able to crash a server built without invariants.
func (m *Machine) expect(holds bool, otherwise string) {
	if !holds {
		m.broken = otherwise
	}
}

// Verify panics unless the invariants in the package comment have held. Call it once all actions have been taken. In
// builds with invariants, Next does so itself.
func (m *Machine) Verify() {
	invariant.Assert(m.broken == "", "migration: "+m.broken)
	var moving hashslot.SlotSet
	for _, j := range m.jobs {
		if !j.Running() {
			continue
		}
		invariant.Assert(!moving.Overlaps(j.Slots), "migration: two running jobs have the same slot")
		invariant.Assert(!m.view.Myself.Replica, "migration: a replica runs a job")
		invariant.Assert(m.owns(j.Source, j.Slots), "migration: a job runs although its source has lost a slot")
		moving = *moving.Union(j.Slots)
	}
}
