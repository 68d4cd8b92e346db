package exec

// StepState is the state of a script that is saved between two debugger steps.
type StepState struct {
	db, slot                 int
	wrote, noEffects, proto3 bool
}

// EndStep calls End for a script that the debugger has stopped. It returns the state with which Resume continues the
// script in a later command, perhaps on another loop.
func (sc *Script) EndStep() *StepState {
	defer sc.End()
	return &StepState{sc.session.DB, sc.w.admission.Slot, sc.Wrote(), sc.noEffects, sc.Proto3()}
}

// Resume makes a script that has just begun continue where EndStep left off.
func (sc *Script) Resume(from *StepState) {
	sc.session.DB, sc.noEffects = from.db, from.noEffects
	if from.wrote {
		sc.trySetKillState(scriptWrote)
	}
	sc.w.admission.Slot = from.slot
	sc.SetProto3(from.proto3)
}
