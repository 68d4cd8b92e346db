package sentinel

import (
	"time"

	"sigrun/internal/sentinel"
	"sigrun/test/sim"
)

// faults each last for d.
var faults = []struct {
	name   string
	inject func(f *fleet, d time.Duration)
}{
	{"a machine fails", func(f *fleet, d time.Duration) { f.fail(sim.Pick(f.w, f.machines...), d) }},
	{"a primary fails", (*fleet).failPrimary},
	{"the network splits", (*fleet).split},
	{"some routes fail", func(f *fleet, d time.Duration) {
		f.partition(d, func(_, _ machine) bool { return f.w.OneIn(3) })
	}},
	{"a machine hears but is not heard", func(f *fleet, d time.Duration) {
		f.eachConn(func(c *sim.Conn) { c.Freeze(d) })
	}},
	{"links are slow", func(f *fleet, d time.Duration) { f.eachConn(func(c *sim.Conn) { c.Slow(d) }) }},
	{"links break", func(f *fleet, _ time.Duration) { f.eachConn((*sim.Conn).Cut) }},
	{"a clock jumps", func(f *fleet, _ time.Duration) {
		f.anyWatcher().skew += sim.Pick(f.w, time.Second, -time.Second, time.Hour, -time.Hour, 365*24*time.Hour)
	}},
	{"disks are slow", func(f *fleet, d time.Duration) {
		for range 2 {
			f.anyWatcher().slowUntil = f.w.Now() + d
		}
	}},
	{"a disk is full", func(f *fleet, d time.Duration) { f.anyWatcher().fullUntil = f.w.Now() + d }},
	{"operators ask for failovers", func(f *fleet, _ time.Duration) {
		for range 1 + f.w.Intn(3) {
			if s := f.anyWatcher(); s.Running() {
				_ = s.askForFailover(sentinel.Coordinated) // the Sentinel may refuse
			}
		}
	}},
}

func (f *fleet) anyWatcher() *watcher { return sim.Pick(f.w, f.watchers...) }

func (f *fleet) eachConn(harm func(c *sim.Conn)) {
	for _, c := range sim.Pick(f.w, f.machines...).Conns() {
		harm(c)
	}
}

func (f *fleet) partition(d time.Duration, apart func(a, b machine) bool) {
	for i, a := range f.machines {
		for _, b := range f.machines[:i] {
			if apart(a, b) {
				a.Partition(b.Host, d)
			}
		}
	}
}

func (f *fleet) split(d time.Duration) {
	side, sides := map[string]int{}, sim.Pick(f.w, 2, 2, 3)
	for _, m := range f.machines {
		side[m.Name] = f.w.Intn(sides)
	}
	f.partition(d, func(a, b machine) bool { return side[a.Name] != side[b.Name] })
}

// divideOpinions lets each Sentinel miss one server, and slows its disk. Candidates then stand
// in the same epoch, and would promote different replicas.
func (f *fleet) divideOpinions(d time.Duration) {
	for _, s := range f.watchers {
		s.Partition(sim.Pick(f.w, f.servers...).Host, d)
		s.slowUntil = f.w.Now() + d
	}
}

func (f *fleet) failPrimary(d time.Duration) {
	s := f.anyWatcher().primary()
	f.fail(machine{s.Host, s.start}, d)
}

// fail takes a machine away for d.
func (f *fleet) fail(m machine, d time.Duration) {
	how := sim.Pick(f.w, "paused", "cut off", "killed")
	f.w.Logf("=== %s is %s for %v", m.Name, how, d)
	switch how {
	case "paused":
		m.Pause(d)
	case "cut off":
		f.partition(d, func(a, b machine) bool { return a.Host == m.Host || b.Host == m.Host })
	default:
		f.restart(m, d)
	}
}

func (f *fleet) restart(m machine, after time.Duration) {
	if !m.Up() {
		return
	}
	conns := m.Conns()
	sim.Pick(f.w, m.Kill, m.CutPower)()
	f.w.After(after, func() {
		for _, c := range conns {
			c.Cut() // the new kernel resets them
		}
		if !m.Up() {
			m.start()
		}
	})
}

// restartAtEvent sometimes restarts a Sentinel at the worst moments, which random times would rarely hit.
func (f *fleet) restartAtEvent(s *watcher, event string) {
	switch event {
	case "+sdown":
		if f.defect.skipsElection {
			s.Host.After(0, func() { _ = s.askForFailover(sentinel.Forced) })
		}
	case "+vote-for-leader", "told a vote", "+elected-leader", "+failover-state-wait-promotion", "+promoted-slave":
		if f.w.OneIn(12) {
			s.Host.After(f.w.UpTo(10*time.Millisecond), func() {
				f.w.Logf("=== %s restarts after %s", s.Name, event)
				f.restart(machine{s.Host, s.start}, f.w.UpTo(500*time.Millisecond))
				if f.defect.forgetsVotes {
					s.file.CurrentEpoch, s.file.Groups[0].VoteEpoch = 0, 0
				}
			})
		}
	}
}
