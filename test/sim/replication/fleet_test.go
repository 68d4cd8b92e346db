package replication

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// newFleet returns a random tree of machines, with the primary first. None runs yet.
func newFleet(w *sim.World, size int) *Fleet {
	f := NewFleet(w)
	for i := range size {
		addr := repl.Addr{Host: string(rune('a' + i)), Port: i + 1}
		m := f.Add(addr, randomSettings(w, addr))
		m.UseAOF = w.OneIn(2)
		m.loadInPlace = w.OneIn(3)
		if i > 0 {
			m.ReplicaOf = &f.machines[w.Intn(i)].Addr
		}
	}
	return f
}

func randomSettings(w *sim.World, addr repl.Addr) repl.Settings {
	return repl.Settings{
		Timeout:     sim.Pick(w, 3*time.Second, 10*time.Second),
		DualChannel: !w.OneIn(3),
		Primary: repl.PrimarySettings{
			BacklogSize:   sim.Pick[int64](w, 16, 500, 1<<20, 1<<20),
			BacklogTTL:    sim.Pick(w, 0, 2*time.Second, time.Hour),
			PingPeriod:    sim.Pick(w, time.Second, 2*time.Second),
			Diskless:      !w.OneIn(3),
			DisklessDelay: sim.Pick(w, 0, 0, time.Second, 4*time.Second),
			DisklessBatch: w.Intn(3),
			FileVersion:   80,
			MinReplicas:   sim.Pick(w, 0, 0, 0, 1),
			MaxLag:        2 * time.Second,
			HardLimit:     sim.Pick[int64](w, 0, 2000),
			SoftLimit:     sim.Pick[int64](w, 0, 600),
			SoftLimitFor:  time.Second,

			SpillAllowance: 1 << 30,
		},
		Replica: repl.ReplicaSettings{AnnouncePort: addr.Port, Version: "9.1.0", KeepData: true},
	}
}

func (f *Fleet) pick() *Machine { return sim.Pick(f.w, f.machines...) }

func (f *Fleet) startAll() {
	for _, m := range f.machines {
		m.Boot()
	}
}

// work lets d pass while clients write to every server that lets them.
func (f *Fleet) work(d time.Duration) {
	for end := f.w.Now() + d; f.w.Now() < end; {
		f.w.Advance(min(f.w.UpTo(time.Second), end-f.w.Now()))
		for _, m := range f.machines {
			if f.w.OneIn(2) {
				m.Server.Write()
			}
		}
	}
}

// play is a whole run. Each uses only some kinds of fault, so that the harsh ones do not
// always hide what the mild ones would show.
func (f *Fleet) play() {
	w := f.w
	f.StaleConfigs = w.OneIn(4)
	f.startAll()
	kinds := make([]fault, 2+w.Intn(10))
	for i := range kinds {
		kinds[i] = sim.Pick(w, faults...)
	}
	for range 40 {
		f.work(w.UpTo(4 * time.Second))
		s := f.pick().Server
		kind := sim.Pick(w, kinds...)
		if s.serving() || s.Up() && !kind.command {
			w.Logf("--- %s: %s", s.Name, kind.name)
			kind.strike(s)
		}
	}
	w.Logf("--- no more faults")
	f.settle(f.repair)
	f.work(time.Second)
	f.settle(f.repair)
}

// settle waits until the fleet has converged. It calls meanwhile for each server that lags.
func (f *Fleet) settle(meanwhile func(s *Server)) {
	const waitLimit = 2 * time.Minute // more than a fault, a dead connection and a backoff together
	for began := f.w.Now(); ; {
		f.w.Advance(sim.Pick(f.w, 200*time.Millisecond, 730*time.Millisecond))
		var problems []string
		for _, m := range f.machines {
			if problem := f.problemOf(m.Server); problem != "" {
				problems = append(problems, m.Name+" "+problem)
				meanwhile(m.Server)
			}
		}
		if len(problems) == 0 {
			return
		}
		if f.w.Now()-began > waitLimit {
			f.w.Failf(converges, "%q", problems)
		}
	}
}

// problemOf says why s has not converged, or returns "".
func (f *Fleet) problemOf(s *Server) string {
	if !s.serving() || s.Conditions().HoldWrites || f.inCircle(s) {
		return "does not serve"
	}
	replicas := 0
	for _, m := range f.machines {
		if m.Server.Conditions().Primary == s.Addr {
			replicas++
		}
	}
	v := s.view()
	syncing := slices.ContainsFunc(v.Peers, func(p repl.PeerView) bool { return p.State != repl.Online })
	if len(s.down.peers) != replicas || syncing {
		return fmt.Sprintf("has %d replicas and the peers %+v", replicas, v.Peers)
	}
	if !s.Conditions().Replica {
		return ""
	}
	own, want := s.store, f.at(s.Conditions().Primary).Server.store
	if s.Conditions().LinkDown || own.id != want.id || own.offset != want.offset || own.data != want.data {
		return fmt.Sprintf("is at %d of %d with the link %+v", own.offset, want.offset, v.Link)
	}
	return ""
}

func (f *Fleet) inCircle(s *Server) bool {
	next := s
	for range f.machines {
		if !next.Conditions().Replica {
			return false
		}
		next = f.at(next.Conditions().Primary).Server
		if next == s {
			return true
		}
	}
	return false
}

// repair does the four things that the protocol leaves to an operator.
func (f *Fleet) repair(s *Server) {
	if !s.serving() {
		return
	}
	switch v := s.view(); {
	case v.Failover == repl.WaitingForSync && len(v.Peers) == 0: // without TIMEOUT it waits for ever
		abortFailover(s)
	case v.Link.Refusing && !f.inCircle(s):
		f.reached["empty primary refused"]++
		follow(s, v.Link.Primary)
	case v.Link.RetryIn > 30*time.Second && !f.inCircle(s): // longer than any other backoff
		f.reached["same command failed again"]++
		follow(s, v.Link.Primary)
	case f.inCircle(s):
		promote(s)
	}
}
