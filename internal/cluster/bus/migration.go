package bus

import (
	"sigrun/internal/base/event"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/exec"
)

// This file has what package slots needs for the end of an atomic migration. The machine keeps the
// slot sets that it is given, so these methods copy them.

// Reserve picks and announces the config epoch with which this node will later claim slots from the node source.
func (s *Service) Reserve(source string, slots *topology.SlotSet) {
	s.Step(func(m *cluster.Machine) { m.Admin.Reserve(source, new(*slots)) })
}

// Reserving reports whether the Reserve call for slots is still waiting for other nodes.
func (s *Service) Reserving(slots *topology.SlotSet) (reserving bool) {
	s.d.quietStep(func(m *cluster.Machine) { reserving = m.Reserving(slots) })
	return reserving
}

// Grant offers slots to the target node of a migration. It saves nodes.conf and updates routing before it returns.
func (s *Service) Grant(w *exec.World, target string, slots *topology.SlotSet) {
	s.Change(w, func(m *cluster.Machine) { m.Admin.Grant(target, new(*slots)) })
}

// Claim takes ownership of slots that the source of a migration has granted. It saves nodes.conf and updates routing
// before it returns.
func (s *Service) Claim(w *exec.World, slots *topology.SlotSet) {
	s.Change(w, func(m *cluster.Machine) { m.Admin.Claim(new(*slots)) })
}

// EndMigration drops an unclaimed reservation of slots, or starts to revoke a Grant of them.
func (s *Service) EndMigration(slots *topology.SlotSet) {
	s.Step(func(m *cluster.Machine) { m.Admin.EndMigration(slots) })
}

// NextChange returns an event that fires when Reserving or Reachable may have another result.
func (s *Service) NextChange() event.Event { return s.d.stepped.Next() }
