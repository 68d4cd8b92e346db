package cluster

import (
	"runtime/debug"
	"strings"
	"testing"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/testkit"
	"sigrun/test/sim"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // a run keeps little, but each packet and each view is garbage soon
	m.Run()
}

// randomFleet has 6 to 60 hosts. Most are small, because the cost grows with the square.
func randomFleet(w *sim.World) *fleet {
	if w.OneIn(50) {
		return newFleet(w, 10+w.Intn(51))
	}
	return newFleet(w, 6+w.Intn(4))
}

func (f *fleet) play() {
	shards := max(3, len(f.hosts)/(2+f.w.Intn(2)))
	if f.w.OneIn(3) {
		f.create(shards)
	} else {
		f.restore(shards, cluster.TickPeriod)
	}
	f.storm()
	f.settle()
}

func TestFleets(t *testing.T) {
	situations := []string{
		"election won", "best ranked", "rank #1,", "already voted", "minority partition", "collision",
		"sub-replica", "orphaned primary", "paused primary", "failover timed out", "without data",
	}
	explore(t, situations, func(w *sim.World, reached map[string]int) {
		f := randomFleet(w)
		f.reached = reached
		f.play()
	})
}

// explore is sim.Explore for a scenario that counts some texts in its logs. A full run must reach each
// of them, or it proves too little.
func explore(t *testing.T, situations []string, scenario func(w *sim.World, reached map[string]int)) {
	reached := map[string]int{}
	for _, text := range situations {
		reached[text] = 0
	}
	seeds := sim.Explore(t, func(w *sim.World) { scenario(w, reached) })
	for _, text := range situations {
		t.Logf("%8d %s", reached[text], text)
		if reached[text] == 0 && seeds >= sim.DefaultSeeds {
			t.Errorf("no seed has reached %q", text)
		}
	}
}

func TestSeedRepeatsRun(t *testing.T) {
	testkit.Slow(t)
	trace := func(seed uint64) string {
		var b strings.Builder
		sim.Run(seed, &b, func(w *sim.World) { newFleet(w, 7).play() })
		return b.String()
	}
	for seed := range uint64(4) {
		if first := trace(seed); first != trace(seed) || first == trace(seed+1) {
			t.Errorf("seed %d: want the same trace twice, and a different one for the next seed", seed)
		}
	}
}

func TestControls(t *testing.T) {
	testkit.Slow(t)
	deafToNewEpochs := func(to *server, p *wire.Packet) bool {
		return to.host == to.fleet.hosts[5] && p.ConfigEpoch > 3
	}
	for name, c := range map[string]struct {
		flaws    flaws
		scenario func(f *fleet)
		want     sim.Invariant
	}{
		"a minority takes writes":         {flaws{serveWhenDown: true}, (*fleet).play, oneWriter},
		"a thawed primary takes writes":   {flaws{ignoreLease: true}, thawAfterFailover, oneWriter},
		"packets overtake nodes.conf":     {flaws{sendBeforeSave: true}, (*fleet).play, keepsPromises},
		"a node ignores new claims":       {flaws{drop: deafToNewEpochs}, (*fleet).play, converges},
		"a primary does not pause":        {flaws{neverPause: true}, plannedFailover, losesNothing},
		"an empty primary keeps its role": {flaws{hideLoss: true}, emptyRestart, losesNothing},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Control(t, c.want, func(w *sim.World) {
				f := newFleet(w, 6)
				f.flaws = c.flaws
				c.scenario(f)
			})
		})
	}
}
