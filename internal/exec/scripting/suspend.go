package scripting

// Suspended is what a script that a debugger has stopped must remember.
type Suspended struct {
	db, slot                 int
	wrote, noEffects, proto3 bool
}

// Suspend is End for a script that will go on in a later command, perhaps on another loop.
func (sc *Script) Suspend() *Suspended {
	defer sc.End()
	return &Suspended{sc.session.DB, sc.host.Admission.Slot, sc.Wrote, sc.noEffects, sc.Proto3()}
}

// Resume makes a script that has just begun continue a suspended one.
func (sc *Script) Resume(from *Suspended) {
	sc.session.DB, sc.Wrote, sc.noEffects = from.db, from.wrote, from.noEffects
	sc.host.Admission.Slot = from.slot
	sc.SetProto3(from.proto3)
}
