package server

import (
	"errors"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
)

// notReady defines readiness. A server is ready if it answers reads, and answers them from its data
// set. One that refuses only writes stays ready: taking it out of service would stop the reads too.
// The first state that applies is the reason that a probe gets. docs/operating/monitoring.md lists the
// same states.
var notReady = []struct {
	reason  string
	applies func(s *core) bool
}{
	{"loading data", inState(state.Loading | state.FirstLoad)},
	{"shutting down", inState(state.Stopping)},
	{"the replica has no copy of its primary's data yet", isUnsynced},
	{"the link to the primary is down, and replica-serve-stale-data is no", refusesStaleReads},
	{"the cluster is down", refusesClusterReads},
	{"a slow script is running", inState(state.Busy | state.Debugging)},
	{"all clients are paused", pausesReads},
	{"an event loop is not responding", hasStuckLoop},
}

// checkReadiness returns why the server is not ready, or nil. It waits for no worker lock.
func checkReadiness(s *core) error {
	for _, row := range notReady {
		if row.applies(s) {
			return errors.New(row.reason)
		}
	}
	if err := s.group.Ready(); err != nil || s.sharding == nil {
		return err
	}
	return s.sharding.Ready()
}

func inState(bits state.Bits) func(s *core) bool {
	return func(s *core) bool { return s.engine.State.Any(bits) }
}

func isUnsynced(s *core) bool { return s.repl.ReplicaHealth().Unsynced }

func refusesStaleReads(s *core) bool {
	return s.repl.ReplicaHealth().LinkDown && !s.opt.Config.Bool(config.ReplicaServeStaleData)
}

func refusesClusterReads(s *core) bool {
	return s.cluster != nil && s.cluster.Down() && !s.opt.Config.Bool(config.ClusterAllowReadsWhenDown)
}

func pausesReads(s *core) bool {
	until, all := s.engine.State.PausedUntil()
	return all && until > clock.Millis(s.opt.Clock)
}

// answerTime is how long an event loop may take to run a posted function before it counts as stuck.
const answerTime = time.Second

func hasStuckLoop(s *core) bool {
	loops := s.net.Loops()
	answers := make(chan struct{}, len(loops))
	for _, l := range loops {
		l.Post(func() { answers <- struct{}{} })
	}
	late := clock.NewTimer(answerTime)
	defer late.Stop()
	for range loops {
		select {
		case <-answers:
		case <-late.C:
			return true
		}
	}
	return false
}
