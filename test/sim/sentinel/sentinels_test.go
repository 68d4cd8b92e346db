package sentinel

import (
	"strings"
	"testing"
	"time"

	"sigrun/internal/sentinel"
	"sigrun/test/sim"
	"sigrun/test/sim/replication"
)

func scenario(d defect) func(w *sim.World) {
	return func(w *sim.World) {
		f := newFleet(w, d)
		f.settle()
		f.injectFaults()
		if len(f.servers) > 1 {
			f.plannedFailover()
			sim.Pick(w, f.losePrimary, f.losePrimary, f.losePrimary, f.wipePrimary)()
			sim.Pick(w, f.hinderedFailover, f.loseHinderedPrimary)()
		}
		f.settle()
	}
}

// injectFaults injects overlapping faults, and waits until they are over.
func (f *fleet) injectFaults() {
	const span, longest = 4 * time.Second, 6 * time.Second
	f.onEvent = f.restartAtEvent
	f.load(span, 200*time.Millisecond, new([]replication.WriteID))
	end := downAfter + f.uniform(span)
	f.failPrimary(end)
	sim.Pick(f.w, f.split, f.divideOpinions, func(time.Duration) {})(end)
	for range 1 + f.w.Intn(7) {
		at := f.uniform(span)
		d := f.uniform(longest)
		fault := sim.Pick(f.w, faults...)
		end = max(end, at+d)
		f.w.After(at, func() {
			f.w.Logf("=== %s for %v", fault.name, d)
			fault.inject(f, d)
		})
	}
	f.w.Advance(end)
	f.onEvent = ignoreEvents
	f.w.Advance(3 * time.Second) // for the last slow save
}

// uniform returns a duration below limit. Unlike World.UpTo, it does not favour short ones.
func (f *fleet) uniform(limit time.Duration) time.Duration {
	return limit * time.Duration(f.w.Intn(1000)) / 1000
}

// plannedFailover checks more than WAIT promises: writes survive even if no replica had them.
func (f *fleet) plannedFailover() {
	old, leader := f.settle(), f.anyWatcher()
	for _, c := range old.Server.ReplicaConns() {
		if f.w.OneIn(2) {
			c.Freeze(f.w.UpTo(time.Second))
		}
	}
	var acknowledged []replication.WriteID
	f.load(time.Second/2, 5*time.Millisecond, &acknowledged)
	f.w.Advance(f.w.UpTo(100 * time.Millisecond))
	if err := leader.askForFailover(sentinel.Planned); err != nil {
		f.w.Failf(failsOver, "%v", err)
	}
	for range sim.Pick(f.w, 0, 0, 1, 2) { // the hooks of several containers ask at once
		f.w.Advance(f.w.UpTo(10 * time.Millisecond))
		_ = f.anyWatcher().askForFailover(sentinel.Planned) // may ask the same Sentinel again
	}
	if f.w.OneIn(8) { // a planned failover loses nothing even if its leader dies halfway
		f.w.Advance(f.w.UpTo(50 * time.Millisecond))
		f.restart(machine{leader.Host, leader.start}, 0)
		f.w.Advance(2*failoverTimeout + time.Second) // until its voters may stand again
	} else {
		f.awaitSuccessor(old, 2*time.Second)
		f.w.Advance(time.Second / 2)
	}
	f.expectWrites(f.settle(), acknowledged)
}

func (f *fleet) awaitSuccessor(old *server, limit time.Duration) {
	f.await(failsOver, limit, func() bool { return f.replaced(old) })
}

func (f *fleet) losePrimary() {
	const limit = downAfter + 2*time.Second
	old, back := f.agreed(), f.w.Now()+limit+f.w.UpTo(time.Second)
	for range f.w.Intn(len(f.watchers)/2 + 1) {
		s := f.anyWatcher()
		f.restart(machine{s.Host, s.start}, limit+f.w.UpTo(3*time.Second))
	}
	f.fail(machine{old.Host, old.start}, back-f.w.Now())
	f.awaitSuccessor(old, limit)
	f.w.Advance(back - f.w.Now())
	f.await(demotesAtOnce, 2*time.Second, func() bool { return !old.isPrimary() })
}

// wipePrimary restarts the primary without its data. Its replicas have to refuse it until one of them is promoted.
func (f *fleet) wipePrimary() {
	const limit = 5 * time.Second
	old := f.agreed()
	write := old.Server.Write()
	f.w.Advance(100 * time.Millisecond)

	f.w.Logf("=== %s restarts empty", old.Name)
	old.Server.RewriteConfig()
	old.Kill()
	old.Disk.Wipe()
	old.start()
	f.await(keepsData, limit, func() bool {
		primary := f.agreed()
		return primary != nil && primary.Server.Has(write)
	})
}

func TestFleets(t *testing.T) { sim.Explore(t, scenario(defect{})) }

func TestControls(t *testing.T) {
	for broken, d := range map[sim.Invariant]defect{
		onePrimary:    {skipsElection: true},
		failsOver:     {withholdsVotes: true},
		oneVote:       {forgetsVotes: true},
		durableVote:   {setting: "durable-votes"},
		notOwnReplica: {setting: "identify-by-run-id"},
		losesNothing:  {setting: "coordinated-failover"},
		goesOn:        {waitsForPrimary: true},
		neverDelays:   {operatorAsksForVotes: true},
		demotesAtOnce: {setting: "fast-demotion"},
		keepsData:     {setting: "failover-empty-primary"},
	} {
		t.Run(string(broken), func(t *testing.T) { sim.Control(t, broken, scenario(d)) })
	}
}

// fullDisks loses the primary while no Sentinel can save.
func fullDisks(d defect) func(w *sim.World) {
	return func(w *sim.World) {
		const limit = downAfter + 5*time.Second
		f := newFleet(w, d)
		old := f.settle()
		if len(f.servers) == 1 {
			return
		}
		for _, s := range f.watchers {
			s.fullUntil = w.Now() + limit
		}
		f.fail(machine{old.Host, old.start}, limit)
		f.awaitSuccessor(old, limit)
		w.Advance(limit)
		f.settle()
	}
}

func TestUnsavedVotesAreTheLastResort(t *testing.T) {
	sim.Explore(t, fullDisks(defect{}))
	sim.Control(t, durableVote, fullDisks(defect{votesUnsavedAtOnce: true}))
}

func troubledReplicas(d defect) func(w *sim.World) {
	return func(w *sim.World) {
		if f := newFleet(w, d); len(f.servers) > 1 {
			f.hopelessFailover()
		}
	}
}

func TestFailoverThatCannotCompleteChangesNothing(t *testing.T) {
	sim.Explore(t, troubledReplicas(defect{}))
	for _, broken := range []sim.Invariant{losesNothing, keepsPrimary} {
		sim.Control(t, broken, troubledReplicas(defect{setting: "coordinated-failover"}))
	}
}

func TestSeedRepeatsRun(t *testing.T) {
	for seed := range uint64(5) {
		var first, second strings.Builder
		sim.Run(seed, &first, scenario(defect{}))
		sim.Run(seed, &second, scenario(defect{}))
		if first.String() != second.String() {
			t.Errorf("seed %d has two different traces", seed)
		}
	}
}
