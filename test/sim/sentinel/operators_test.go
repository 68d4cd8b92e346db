package sentinel

import (
	"time"

	"sigrun/internal/sentinel"
	"sigrun/test/sim"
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
	{"is cut off from its replicas", func(s *server, d time.Duration) {
		for _, other := range s.f.servers {
			if other != s {
				s.Partition(other.Host, d)
			}
		}
	}},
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

func (f *fleet) hinder(primary *server, d time.Duration) {
	h := sim.Pick(f.w, hindrances...)
	f.w.Logf("=== %s %s for %v", primary.Name, h.name, d)
	h.begin(primary, d)
}

// askForFailover is SENTINEL FAILOVER.
func (s *watcher) askForFailover(mode sentinel.Mode) (err error) {
	s.f.w.Logf("=== %s is asked for a failover of mode %d", s.Name, mode)
	s.step(func(*sentinel.Node) { err = s.group().Failover(mode) })
	return err
}

func (f *fleet) setDownAfter(d time.Duration) {
	for _, s := range f.watchers {
		s.step(func(*sentinel.Node) {
			policy := s.group().Policy()
			policy.DownAfter = millisOf(d)
			s.group().SetPolicy(policy, "down-after-milliseconds")
		})
	}
}

// hinderedFailover leaves the work to an operator's failover: no automatic one comes to its aid.
func (f *fleet) hinderedFailover() {
	const span = 7 * time.Second
	old := f.settle()
	f.setDownAfter(time.Minute)
	f.hinder(old, span)
	f.w.Advance(sim.Pick(f.w, 0, 2500*time.Millisecond)) // a hello may get stuck meanwhile
	if err := f.anyWatcher().askForFailover(sentinel.Planned); err != nil {
		f.w.Failf(goesOn, "%v", err)
	}
	f.await(goesOn, 2500*time.Millisecond, func() bool { return f.replaced(old) })
	f.onEvent = ignoreEvents
	f.w.Advance(span)
	f.setDownAfter(downAfter)
}

// loseHinderedPrimary kills the primary during or after an operator's failover, and often its leader too.
func (f *fleet) loseHinderedPrimary() {
	const limit = downAfter + 2*time.Second
	old, leader := f.settle(), f.anyWatcher()
	if f.w.OneIn(2) {
		f.hinder(old, limit)
		f.w.Advance(f.w.UpTo(downAfter * 3 / 4))
	} else {
		old.Pause(limit)
		f.w.Advance(downAfter * 3 / 4) // so voters could take the failover for an automatic one
	}
	f.askedByOperator = leader
	_ = leader.askForFailover(sim.Pick(f.w, sentinel.Planned, sentinel.Coordinated, sentinel.Forced)) // it may refuse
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
