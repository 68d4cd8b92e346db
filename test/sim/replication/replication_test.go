package replication

import (
	"strings"
	"testing"
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

func randomFleet(w *sim.World) *Fleet { return newFleet(w, 2+w.Intn(4)) }

// situations are what the default seeds must reach, or they prove too little.
var situations = []string{
	"full sync", "partial sync", "partial sync to a new ID", "backlog too short", "dual channel", "shared snapshot",
	"snapshot from disk", "no room for the snapshot", "failed load", "restart with a position", "unforced failover",
	"empty primary refused", "drained replica", "replica counted by WAIT", "replica counted by WAITAOF",
	"same command failed again",
}

func TestFleets(t *testing.T) {
	reached := map[string]int{}
	seeds := sim.Explore(t, func(w *sim.World) {
		f := randomFleet(w)
		f.reached = reached
		f.play()
	})
	for _, name := range situations {
		t.Logf("%8d %s", reached[name], name)
		if reached[name] == 0 && seeds >= sim.DefaultSeeds {
			t.Errorf("no seed has reached %q", name)
		}
	}
}

func TestSeedRepeatsRun(t *testing.T) {
	trace := func(seed uint64) string {
		var b strings.Builder
		sim.Run(seed, &b, func(w *sim.World) { randomFleet(w).play() })
		return b.String()
	}
	for seed := range uint64(5) {
		if first := trace(seed); first != trace(seed) || first == trace(seed+1) {
			t.Errorf("seed %d: want the same trace twice, and a different one for the next seed", seed)
		}
	}
}

// TestRoutineNeedsNoFullSync disturbs a chain of three that has converged.
func TestRoutineNeedsNoFullSync(t *testing.T) {
	for name, disturb := range map[string]func(top, middle *Server){
		"links are cut":        func(_, middle *Server) { cutAll(middle) },
		"a replica hangs":      func(_, middle *Server) { middle.Pause(longestFault) },
		"the primary restarts": func(top, _ *Server) { shutDown(top) },
		"a replica restarts":   func(_, middle *Server) { shutDown(middle) },
		"FAILOVER":             func(top, _ *Server) { failover(top, repl.FailoverRequest{}) },
		"FAILOVER under load": func(top, _ *Server) {
			top.Write()
			failover(top, repl.FailoverRequest{})
		},
		"roles are swapped": func(top, middle *Server) {
			promote(middle)
			follow(top, middle.Addr)
		},
	} {
		for seed := range uint64(20) {
			if v := sim.Run(seed, nil, func(w *sim.World) { playRoutine(w, disturb) }); v != nil {
				t.Errorf("%s, seed %d: %v", name, seed, v)
			}
		}
	}
}

func playRoutine(w *sim.World, disturb func(top, middle *Server)) {
	f := newFleet(w, 3)
	f.machines[2].ReplicaOf = &f.machines[1].Addr
	for _, m := range f.machines {
		m.Settings.Primary.BacklogSize, m.Settings.Primary.BacklogTTL = 1<<20, 0
	}
	f.startAll()
	run := func() {
		f.work(3 * time.Second)
		f.settle(func(*Server) {})
	}
	run()
	f.loads = 0
	disturb(f.machines[0].Server, f.machines[1].Server)
	run()
	if f.loads > 0 {
		w.Failf(partialIfDue, "%d full syncs", f.loads)
	}
}

// playStaleRestart restarts a primary from a snapshot that has only the first of its writes.
func playStaleRestart(f *Fleet, minReplicas int) {
	f.machines[0].Settings.Primary.MinReplicas = minReplicas
	f.machines[0].UseAOF = false
	f.startAll()
	f.settle(func(*Server) {})
	primary := f.machines[0].Server
	primary.Write()
	primary.store.save()
	f.work(3 * time.Second)
	f.settle(func(*Server) {})
	kill(primary)
	f.w.Advance(2 * longestFault)
}

func tamperedPair(w *sim.World, tamper tamperFunc) *Fleet {
	f := newFleet(w, 2)
	f.tamper = tamper
	return f
}

// No operator helps here.
func TestNeededReplicaSavesAndFollows(t *testing.T) {
	play := func(w *sim.World, tamper tamperFunc) {
		f := tamperedPair(w, tamper)
		playStaleRestart(f, 1)
		f.settle(func(*Server) {})
	}
	for seed := range uint64(50) {
		if v := sim.Run(seed, nil, func(w *sim.World) { play(w, nil) }); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
	neverSave := onAction(func(s *Server, a repl.Load) repl.Action {
		s.node.Replica.MustSaveData()
		return a
	})
	sim.Control(t, keepsData, func(w *sim.World) { play(w, neverSave) })
	neverNeeded := func(s *Server, a repl.Action) repl.Action {
		s.soon(func() { s.node.Replica.SetNeeded(false) })
		return a
	}
	sim.Control(t, converges, func(w *sim.World) { play(w, neverNeeded) })
}

func TestStaleSnapshotDoesNotEmptyReplica(t *testing.T) {
	for seed := range uint64(50) {
		if v := sim.Run(seed, nil, func(w *sim.World) { playStaleRestart(newFleet(w, 2), 0) }); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
	trustAnyKeys := onAction(func(s *Server, a repl.Load) repl.Action {
		if s.f.at(s.Conditions().Primary).Server.store.data.keys() > 0 {
			s.node.Replica.ReportOrigin(a.Link, repl.Origin{Replica: true})
		}
		return a
	})
	sim.Control(t, keepsData, func(w *sim.World) { playStaleRestart(tamperedPair(w, trustAnyKeys), 0) })
}

type tamperFunc = func(s *Server, a repl.Action) repl.Action

// onAction is a fault that changes all actions of one type.
func onAction[A repl.Action](change func(s *Server, a A) repl.Action) tamperFunc {
	return func(s *Server, action repl.Action) repl.Action {
		if a, ok := action.(A); ok {
			return change(s, a)
		}
		return action
	}
}

// onCommand is a fault that changes the commands to the primary that contain word.
func onCommand(word string, change func(s *Server, words []string)) tamperFunc {
	return onAction(func(s *Server, a repl.Send) repl.Action {
		if strings.Contains(a.Text, word) {
			words, _ := parseCommand([]byte(a.Text))
			change(s, words)
			a.Text = string(encode(words...))
		}
		return a
	})
}

func ackTooMuch(s *Server, a repl.Append) repl.Action {
	for _, p := range s.down.peers {
		if p.streaming {
			s.node.Primary.Ack(p.id, s.store.state.offset+int64(len(a.RESP)), -1)
		}
	}
	return a
}

// controls are faults in the driver, each with the invariant that has to notice it.
var controls = []struct {
	name   string
	breaks sim.Invariant
	tamper tamperFunc
}{
	{"a replica forgets the selected database", equalData, onAction(func(_ *Server, a repl.Rebase) repl.Action {
		return repl.Rebase{Offset: a.Offset}
	})},
	{"a partial sync skips the backlog", exactlyOnce, onAction(func(s *Server, a repl.Retain) repl.Action {
		a.From = s.store.offset
		return a
	})},
	{"a partial sync repeats the backlog", exactlyOnce, onAction(func(s *Server, a repl.Retain) repl.Action {
		a.From = s.down.oldest()
		return a
	})},
	{"every ID matches", historiesAgree, onCommand("PSYNC", func(s *Server, words []string) {
		words[1] = s.f.at(s.Conditions().Primary).Server.store.id
	})},
	{"a replica never names its history", partialIfDue, onCommand("PSYNC", func(_ *Server, words []string) {
		words[1] = "?"
	})},
	{"FAILOVER gets early acknowledgements", safeFailover, onAction(ackTooMuch)},
	{"WAIT gets early acknowledgements", honestWait, onAction(ackTooMuch)},
	{"SHUTDOWN gets early acknowledgements", fullDrain, onAction(ackTooMuch)},
	{"WAITAOF does not wait for the disk", honestWait, onCommand("FACK", func(_ *Server, words []string) {
		words[4] = words[2]
	})},
	{"the guard is off", keepsData, func(s *Server, a repl.Action) repl.Action {
		s.Settings.Replica.KeepData = false
		return a
	}},
	{"a snapshot is never taken", converges, onAction(func(*Server, repl.TakeSnapshot) repl.Action {
		return repl.Log{}
	})},
	{"the stream keeps its old offset", soundNode, onAction(func(s *Server, a repl.Rebase) repl.Action {
		return repl.Rebase{Offset: s.store.offset, DB: a.DB}
	})},
	{"an unknown peer is dropped", contracts, onAction(func(*Server, repl.Drop) repl.Action { return repl.Drop{} })},
	{"links are never closed", contracts, onAction(func(*Server, repl.Hangup) repl.Action { return repl.Log{} })},
}

func TestControls(t *testing.T) {
	for _, c := range controls {
		t.Run(c.name, func(t *testing.T) {
			sim.Control(t, c.breaks, func(w *sim.World) {
				f := randomFleet(w)
				f.tamper = c.tamper
				f.play()
			})
		})
	}
}
