package sim

import (
	"flag"
	"testing"
)

// DefaultSeeds is how many seeds Explore plays unless a flag says otherwise.
const DefaultSeeds = 200

var (
	seeds    = flag.Uint64("seeds", DefaultSeeds, "play the seeds from 1 to this")
	onlySeed = flag.Uint64("seed", 0, "play only this seed, and print its trace")
)

// Explore plays scenario with the seeds that the flags -seeds and -seed select, and returns
// how many those were. It ends the test at the first violation.
func Explore(t *testing.T, scenario func(w *World)) uint64 {
	t.Helper()
	if *onlySeed != 0 {
		if v := Run(*onlySeed, t.Output(), scenario); v != nil {
			t.Fatal(v)
		}
		return 1
	}
	for seed := uint64(1); seed <= *seeds; seed++ {
		if v := Run(seed, nil, scenario); v != nil {
			t.Fatalf("%v\nFor the trace: make sim SEED=%d", v, seed)
		}
	}
	return *seeds
}

// Control plays a scenario with a known fault. It fails the test unless one of the default
// seeds ends with a violation of want.
func Control(t *testing.T, want Invariant, scenario func(w *World)) {
	t.Helper()
	for seed := uint64(1); seed <= DefaultSeeds; seed++ {
		if v := Run(seed, nil, scenario); v != nil && v.Invariant == want {
			t.Logf("seed %d: %v", seed, v)
			return
		}
	}
	t.Errorf("no seed violates %q", want)
}
