package replication

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// fleet is the servers of one run.
type fleet struct {
	oracle
	machines     []*machine
	links        map[*sim.Conn]*link
	loads        int  // full syncs that were completed
	staleConfigs bool // a restarted server has its first role again
	// tamper, unless nil, changes each action before it is carried out. Controls set it.
	tamper func(s *server, a repl.Action) repl.Action
}

// newFleet returns a random tree of machines, with the primary first. None runs yet.
func newFleet(w *sim.World, size int) *fleet {
	f := &fleet{links: map[*sim.Conn]*link{},
		oracle: oracle{w: w, parents: []writeID{0}, seen: map[repl.Position]dataset{}, reached: map[string]int{}}}
	for i := range size {
		addr := repl.Addr{Host: string(rune('a' + i)), Port: i + 1}
		m := &machine{Host: sim.NewHost(w, addr.Host), addr: addr, settings: randomSettings(w, addr), useAOF: w.OneIn(2), loadInPlace: w.OneIn(3)}
		if i > 0 {
			m.replicaOf = &f.pick().addr
		}
		f.machines = append(f.machines, m)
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
		},
		Replica: repl.ReplicaSettings{AnnouncePort: addr.Port, Version: "9.1.0", KeepData: true},
	}
}

func (f *fleet) at(addr repl.Addr) *machine { return f.machines[addr.Port-1] }

func (f *fleet) pick() *machine { return sim.Pick(f.w, f.machines...) }

func (f *fleet) startAll() {
	for _, m := range f.machines {
		f.start(m)
	}
}

// work lets d pass while clients write to every server that lets them.
func (f *fleet) work(d time.Duration) {
	for end := f.w.Now() + d; f.w.Now() < end; {
		f.w.Advance(min(f.w.UpTo(time.Second), end-f.w.Now()))
		for _, m := range f.machines {
			if f.w.OneIn(2) {
				write(m.server)
			}
		}
	}
}

// play is a whole run. Each uses only some kinds of fault, so that the harsh ones do not
// always hide what the mild ones would show.
func (f *fleet) play() {
	w := f.w
	f.staleConfigs = w.OneIn(4)
	f.startAll()
	kinds := make([]fault, 2+w.Intn(10))
	for i := range kinds {
		kinds[i] = sim.Pick(w, faults...)
	}
	for range 40 {
		f.work(w.UpTo(4 * time.Second))
		if s, kind := f.pick().server, sim.Pick(w, kinds...); s.serving() || s.Up() && !kind.command {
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
func (f *fleet) settle(meanwhile func(s *server)) {
	const patience = 2 * time.Minute // more than a fault, a dead connection and a backoff together
	for began := f.w.Now(); ; {
		f.w.Advance(sim.Pick(f.w, 200*time.Millisecond, 730*time.Millisecond))
		var problems []string
		for _, m := range f.machines {
			if problem := f.problemOf(m.server); problem != "" {
				problems = append(problems, m.Name+" "+problem)
				meanwhile(m.server)
			}
		}
		if len(problems) == 0 {
			return
		}
		if f.w.Now()-began > patience {
			f.w.Failf(converges, "%q", problems)
		}
	}
}

// problemOf says why s has not converged, or returns "".
func (f *fleet) problemOf(s *server) string {
	if !s.serving() || s.conditions.HoldWrites || f.inCircle(s) {
		return "does not serve"
	}
	replicas := 0
	for _, m := range f.machines {
		if m.server.conditions.Primary == s.addr {
			replicas++
		}
	}
	v := s.view()
	if len(s.down.peers) != replicas || slices.ContainsFunc(v.Peers, func(p repl.PeerView) bool { return p.State != repl.Online }) {
		return fmt.Sprintf("has %d replicas and the peers %+v", replicas, v.Peers)
	}
	if !s.conditions.Replica {
		return ""
	}
	own, want := s.store, f.at(s.conditions.Primary).server.store
	if s.conditions.LinkDown || own.id != want.id || own.offset != want.offset || own.data != want.data {
		return fmt.Sprintf("is at %d of %d with the link %+v", own.offset, want.offset, v.Link)
	}
	return ""
}

func (f *fleet) inCircle(s *server) bool {
	next := s
	for range f.machines {
		if !next.conditions.Replica {
			return false
		}
		next = f.at(next.conditions.Primary).server
		if next == s {
			return true
		}
	}
	return false
}

// repair does the four things that the protocol leaves to an operator.
func (f *fleet) repair(s *server) {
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
