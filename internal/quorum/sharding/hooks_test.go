package sharding

import (
	"context"

	"sigrun/internal/exec"
	"sigrun/internal/quorum/shards"
)

// Tests that need a server are in package sharding_test, because package server imports this one. These methods expose
// internals to those tests.

// LeadWith starts a new leadership, as if the log had ended with record.
func (s *Service) LeadWith(record *shards.Record) {
	group, _ := s.Member.Status()
	s.update(func(w *exec.World) {
		s.StepDown(w)
		s.writeRecord(w, record)
		s.Lead(w, group.Group, group.Term)
	})
}

// Garbage returns the slots that the sweeper would visit.
func (s *Service) Garbage(*exec.World) (slots shards.SlotSet) {
	for slot, ok := s.routing.nextGarbage(0); ok; slot, ok = s.routing.nextGarbage(slot + 1) {
		slots.Add(slot)
	}
	return slots
}

// Measure returns the sizes of slots.
func (s *Service) Measure(ctx context.Context, slots shards.SlotSet) (*shards.Sizes, error) {
	return s.measure(ctx, &slots)
}
