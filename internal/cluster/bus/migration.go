package bus

import (
	"sigrun/internal/base/event"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/exec"
)

// This file has what package slots needs for the end of an atomic migration. The machine keeps the
// slot sets that it is given, so these methods copy them.

// Reserve is cluster.Admin.Reserve.
func (s *Service) Reserve(source string, slots *topology.SlotSet) {
	s.Step(func(m *cluster.Machine) { m.Admin.Reserve(source, new(*slots)) })
}

// Reserving is cluster.Machine.Reserving.
func (s *Service) Reserving(slots *topology.SlotSet) (reserving bool) {
	s.d.quietStep(func(m *cluster.Machine) { reserving = m.Reserving(slots) })
	return reserving
}

// Grant is cluster.Admin.Grant as a Change.
func (s *Service) Grant(w *exec.World, target string, slots *topology.SlotSet) {
	s.Change(w, func(m *cluster.Machine) { m.Admin.Grant(target, new(*slots)) })
}

// Claim is cluster.Admin.Claim as a Change.
func (s *Service) Claim(w *exec.World, slots *topology.SlotSet) {
	s.Change(w, func(m *cluster.Machine) { m.Admin.Claim(new(*slots)) })
}

// EndMigration is cluster.Admin.EndMigration.
func (s *Service) EndMigration(slots *topology.SlotSet) {
	s.Step(func(m *cluster.Machine) { m.Admin.EndMigration(slots) })
}

// NextChange returns an event that fires when Reserving or Reachable may have another result.
func (s *Service) NextChange() event.Event { return s.d.stepped.Next() }
