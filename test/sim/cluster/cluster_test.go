package cluster

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/wire"
	"sigrun/test/sim"
)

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
	// The default seeds must reach these lines of the log, or they prove too little.
	reached := map[string]int{"election won": 0, "best ranked": 0, "rank #1,": 0, "already voted": 0, "minority partition": 0,
		"collision": 0, "sub-replica": 0, "orphaned primary": 0, "paused primary": 0, "failover timed out": 0, "without data": 0}
	seeds := sim.Explore(t, func(w *sim.World) {
		f := randomFleet(w)
		f.reached = reached
		f.play()
	})
	for _, text := range slices.Sorted(maps.Keys(reached)) {
		t.Logf("%8d %s", reached[text], text)
		if reached[text] == 0 && seeds >= sim.DefaultSeeds {
			t.Errorf("no seed has reached %q", text)
		}
	}
}

func TestSeedRepeatsRun(t *testing.T) {
	trace := func(seed uint64) string {
		var b strings.Builder
		sim.Run(seed, &b, func(w *sim.World) { newFleet(w, 7).play() })
		return b.String()
	}
	for seed := range uint64(4) {
		if first := trace(seed); first != trace(seed) || first == trace(seed+1) {
			t.Errorf("seed %d does not decide its trace", seed)
		}
	}
}

func TestControls(t *testing.T) {
	deafToNewEpochs := func(to *server, p *wire.Packet) bool { return to.host == to.fleet.hosts[5] && p.ConfigEpoch > 3 }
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
