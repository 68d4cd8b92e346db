package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/sentinel"
	"sigrun/test/sim"
	"sigrun/test/sim/replication"
)

// hindrance is a reason why a primary does not hand its role over as asked. It lasts for d.
type hindrance struct {
	name  string
	begin func(primary *server, d time.Duration)
}

var hindrances = []hindrance{
	{"is frozen", func(s *server, d time.Duration) { s.Pause(d) }},
	{"has paused its writes", func(s *server, d time.Duration) { s.pausedUntil = s.f.w.Now() + d }},
	{"is above maxmemory", func(s *server, d time.Duration) { s.refuse("OOM command not allowed", d) }},
	{"runs a slow script", func(s *server, d time.Duration) { s.refuse("BUSY running a script", d) }},
	{"freezes during the handover", func(s *server, d time.Duration) {
		s.f.onEvent = func(_ *watcher, event string) {
			if event == "+failover-state-wait-promotion" {
				s.f.onEvent = ignoreEvents
				s.After(s.f.w.UpTo(5*time.Millisecond), func() { s.Pause(d) })
			}
		}
	}},
}

// refuse makes the server queue no command of a transaction for d.
func (s *server) refuse(reply string, d time.Duration) {
	s.refusal = reply
	s.f.w.After(d, func() { s.refusal = "" })
}

// replicaTroubles keep the replicas of a healthy primary from taking over.
var replicaTroubles = []hindrance{
	{"is cut off from its replicas", func(s *server, d time.Duration) {
		for _, other := range s.others() {
			s.Partition(other.Host, d)
		}
	}},
	{"has replicas that lag", func(s *server, d time.Duration) {
		for _, c := range s.Server.ReplicaConns() {
			c.Freeze(d)
		}
	}},
	{"has replicas that have paused their writes, and lag", func(s *server, d time.Duration) {
		for _, other := range s.others() {
			other.pausedUntil = s.f.w.Now() + d
		}
		for _, c := range s.Server.ReplicaConns() {
			c.Freeze(d)
		}
	}},
	// The primary takes its role back by itself.
	{"has replicas that refuse to take over", func(s *server, d time.Duration) { s.letOthersRefuse("FAILOVER", d) }},
	// The primary stays a replica, and tries again and again.
	{"cannot log in to its replicas", func(s *server, d time.Duration) { s.letOthersRefuse("PING", d) }},
}

func (s *server) others() []*server {
	return slices.DeleteFunc(slices.Clone(s.f.servers), func(other *server) bool { return other == s })
}

func (s *server) letOthersRefuse(word string, d time.Duration) {
	for _, other := range s.others() {
		s.f.refusals[other.Machine] = word
		s.f.w.After(d, func() { delete(s.f.refusals, other.Machine) })
	}
}

func (f *fleet) hinder(primary *server, d time.Duration, choices []hindrance) {
	h := sim.Pick(f.w, choices...)
	f.w.Logf("=== %s %s for %v", primary.Name, h.name, d)
	h.begin(primary, d)
}

// askForFailover is SENTINEL FAILOVER.
func (s *watcher) askForFailover(mode sentinel.Mode) (err error) {
	s.f.w.Logf("=== %s is asked for a failover of mode %d", s.Name, mode)
	s.step(func(*sentinel.Node) { err = s.group().Failover(mode) })
	return err
}

func (f *fleet) setTimeouts(downAfter, failoverTimeout time.Duration) {
	for _, s := range f.watchers {
		s.step(func(*sentinel.Node) {
			policy := s.group().Policy()
			policy.DownAfter = millisOf(downAfter)
			policy.FailoverTimeout = millisOf(failoverTimeout)
			s.group().SetPolicy(policy, "timeouts")
		})
	}
}

// hopelessFailover asks for failovers, under writes, while no replica can take over.
func (f *fleet) hopelessFailover() {
	const span = 20 * time.Second
	old := f.settle()
	f.setTimeouts(
		sim.Pick(f.w, 300*time.Millisecond, time.Second, downAfter, 8*time.Second),
		sim.Pick(f.w, 500*time.Millisecond, failoverTimeout, time.Minute))
	f.hinder(old, span, replicaTroubles)
	var acknowledged []replication.WriteID
	f.load(span, 100*time.Millisecond, &acknowledged)
	end := f.w.Now() + span

	for range sim.Pick(f.w, 1, 1, 2) { // an operator may lose patience
		f.w.Advance(f.uniform(time.Second))
		leader := f.anyWatcher()
		if !leader.Running() {
			continue
		}
		_ = leader.askForFailover(sim.Pick(f.w, sentinel.Planned, sentinel.Coordinated)) // may be refused
		if f.w.OneIn(3) {
			f.w.Advance(f.uniform(time.Second))
			f.restart(machine{leader.Host, leader.start}, f.w.UpTo(span/2))
		}
	}

	f.w.Advance(end - f.w.Now() - time.Second)
	f.expectWrites(f.anyWatcher().primary(), acknowledged)
	if f.agreed() != old {
		f.w.Failf(keepsPrimary, "%s does not serve as the primary", old.Name)
	}
	f.w.Advance(time.Second)
	f.expectWrites(f.settle(), acknowledged)
	f.setTimeouts(downAfter, failoverTimeout)
}

func (f *fleet) expectWrites(primary *server, acknowledged []replication.WriteID) {
	for _, n := range acknowledged {
		if !primary.Server.Has(n) {
			f.w.Failf(losesNothing, "%s lacks write %d", primary.Name, n)
		}
	}
}

// hinderedFailover leaves the work to an operator's failover: no automatic one comes to its aid.
func (f *fleet) hinderedFailover() {
	const span = 7 * time.Second
	old := f.settle()
	f.setTimeouts(time.Minute, failoverTimeout)
	f.hinder(old, span, hindrances)
	f.w.Advance(sim.Pick(f.w, 0, 2500*time.Millisecond)) // a hello may get stuck meanwhile
	if err := f.anyWatcher().askForFailover(sentinel.Planned); err != nil {
		f.w.Failf(goesOn, "%v", err)
	}
	f.await(goesOn, 2500*time.Millisecond, func() bool { return f.replaced(old) })
	f.onEvent = ignoreEvents
	f.w.Advance(span)
	f.setTimeouts(downAfter, failoverTimeout)
}

// loseHinderedPrimary kills the primary during or after an operator's failover, and often its leader too.
func (f *fleet) loseHinderedPrimary() {
	const limit = downAfter + 2*time.Second
	old, leader := f.settle(), f.anyWatcher()
	if f.w.OneIn(2) {
		f.hinder(old, limit, slices.Concat(hindrances, replicaTroubles))
		f.w.Advance(f.w.UpTo(downAfter * 3 / 4))
	} else {
		old.Pause(limit)
		f.w.Advance(downAfter * 3 / 4) // so voters could take the failover for an automatic one
	}
	f.askedByOperator = leader
	// The Sentinel may refuse.
	_ = leader.askForFailover(sim.Pick(f.w, sentinel.Planned, sentinel.Coordinated, sentinel.Forced))
	f.w.Advance(sim.Pick(f.w, f.w.UpTo(30*time.Millisecond), downAfter/5))
	f.askedByOperator, f.onEvent = nil, ignoreEvents
	if f.w.OneIn(2) {
		f.restart(machine{leader.Host, leader.start}, 2*limit)
	}
	old.Kill()
	f.await(neverDelays, limit, func() bool { return f.replaced(old) })
	f.w.Advance(2 * limit)
}

func (f *fleet) replaced(old *server) bool {
	primary := f.agreed()
	return primary != nil && primary != old
}
