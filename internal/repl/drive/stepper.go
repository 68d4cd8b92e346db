// Package drive is the part of a driver for package repl that needs no socket, file or lock: how to make a step, when
// to tick, when to acknowledge, and what to find out before a sync. The server (repl/link) and the simulation
// (test/sim/replication) both run it, so that the simulation does not test a copy of these decisions.
package drive

import (
	"time"

	"sigrun/internal/repl"
)

// TickPeriod is the time between two ticks of a node that is not idle.
const TickPeriod = 100 * time.Millisecond

// Host is the server around a Stepper. Its methods are called during a step, and must not block.
type Host interface {
	// Perform carries out an action.
	Perform(a repl.Action)
	// Reselect makes the next write to the stream start with SELECT.
	Reselect()
	// RequestTick asks for a step that calls Stepper.Tick, as soon as possible.
	RequestTick()
}

// Stepper feeds events to a repl.Node and has a Host perform the resulting actions. It is not safe for concurrent use.
type Stepper struct {
	// OnViolation, unless nil, turns on repl.Node.Check after each step, and gets its error.
	OnViolation func(err error)

	node       *repl.Node
	host       Host
	conditions repl.Conditions // as of the last Step
	asleep     bool            // the host has no tick scheduled
	stopped    bool
}

// NewStepper returns a Stepper for node. The host schedules the first tick by itself.
func NewStepper(node *repl.Node, host Host) *Stepper { return &Stepper{node: node, host: host} }

// Step reports an event while no write can enter the stream, and carries out its actions. If the two results differ,
// the host has to apply the new conditions before it lets writes continue.
func (s *Stepper) Step(m repl.Moment, settings repl.Settings, event func(n *repl.Node)) (before, now repl.Conditions) {
	s.node.Configure(settings)
	s.run(m, event)
	before = s.conditions
	s.conditions = s.node.Conditions()
	return before, s.conditions
}

// ConcurrentStep reports an event without stopping writes. The host cannot apply new conditions meanwhile, so if they
// change, it requests an immediate tick.
func (s *Stepper) ConcurrentStep(m repl.Moment, event func(n *repl.Node)) {
	s.run(m, event)
	if s.node.Conditions() != s.conditions {
		s.host.RequestTick()
	}
}

func (s *Stepper) run(m repl.Moment, event func(n *repl.Node)) {
	s.node.At(m)
	event(s.node)

	// The host answers some actions at once, and the answers cause further actions.
	for actions := s.node.Actions(); len(actions) > 0 && !s.stopped; actions = s.node.Actions() {
		for _, a := range actions {
			if _, ok := a.(repl.SetHistory); ok {
				s.reselect()
			}
			s.host.Perform(a)
		}
	}

	if s.OnViolation != nil && !s.stopped {
		if err := s.node.Check(); err != nil {
			s.OnViolation(err)
		}
	}
	needsTicksAgain := s.asleep && !s.node.Idle()
	if needsTicksAgain || s.node.WantsFastTick() {
		s.host.RequestTick()
	}
}

// reselect makes the next write start with SELECT, for readers that join the stream without knowing the selected
// database. It returns false on a replica or follower, which relays its stream unchanged.
func (s *Stepper) reselect() (done bool) {
	if s.node.IsReplica() || s.node.Group.Follows() {
		return false
	}
	s.host.Reselect()
	return true
}

// SnapshotTaken answers repl.TakeSnapshot, within the same step. db is the stream's selected database, or -1.
func (s *Stepper) SnapshotTaken(format repl.Format, db int) {
	if s.reselect() {
		db = -1
	}
	s.node.Primary.SnapshotTaken(format, db)
}

// Tick runs the node's periodic work. Call it from the event function of a Step. It reports whether the host has to
// tick again after TickPeriod. If not, the node is idle until the Stepper calls Host.RequestTick.
func (s *Stepper) Tick() (again bool) {
	s.node.Tick()
	s.asleep = s.node.Idle()
	return !s.asleep
}

// Conditions returns the conditions as of the last Step, which are those that clients see.
func (s *Stepper) Conditions() repl.Conditions { return s.conditions }

// Stop makes all later steps drop their actions.
func (s *Stepper) Stop() { s.stopped = true }
