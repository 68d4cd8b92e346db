package link

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/repl"
)

// drainPoll is how often a shutdown looks at the replicas.
const drainPoll = 2 * time.Millisecond

// Drain holds writes back and waits until the replicas have caught up, for at most timeout or
// until giveUp returns true. Writes continue after EndDrain. The caller holds no gate.
func (s *Service) Drain(timeout time.Duration, giveUp func() bool) {
	idle := false
	s.d.concurrentStep(func(n *repl.Node) { idle = n.Idle() })
	if idle {
		return
	}
	defer s.d.concurrentStep((*repl.Node).ReportDrain)
	if timeout == 0 {
		// BeginDrain lengthens the stream. A replica that missed those bytes would need a
		// full sync after the restart.
		return
	}
	s.drainEnds.Store(clock.Real.Mono() + int64(timeout))
	defer s.drainEnds.Store(0)
	s.d.lockAndStep((*repl.Node).BeginDrain)
	s.d.Engine.Durability.Flush()
	drained := func() (done bool) {
		s.d.concurrentStep(func(n *repl.Node) { done = n.Drained() })
		return done
	}
	for !drained() && !giveUp() && s.drainLeft() > 0 {
		clock.Sleep(drainPoll)
	}
}

// drainLeft returns how much longer Drain may wait, or 0 if it is not running.
func (s *Service) drainLeft() time.Duration {
	return time.Duration(max(s.drainEnds.Load()-clock.Real.Mono(), 0))
}

// EndDrain follows Drain if the server does not stop. The caller holds no gate.
func (s *Service) EndDrain() { s.d.lockAndStep((*repl.Node).EndDrain) }
