package sim

import (
	"flag"
	"testing"

	"sigrun/internal/testkit"
)

// How many seeds Explore plays unless a flag says otherwise.
const (
	QuickSeeds      = 25     // in the default tests, and fewer under -short
	DefaultSeeds    = 200    // with testkit.All
	ExhaustiveSeeds = 10_000 // with testkit.Exhaustive
)

var (
	seeds    = flag.Uint64("seeds", 0, "play the seeds up to this")
	fromSeed = flag.Uint64("from", 1, "begin with this seed")
	onlySeed = flag.Uint64("seed", 0, "play only this seed, and print its trace")
)

// Explore plays scenario with the seeds that the flags -from, -seeds and -seed select, and returns
// how many those were. It ends the test at the first violation.
func Explore(t *testing.T, scenario func(w *World)) uint64 {
	t.Helper()
	return ExploreUpTo(t, DefaultSeeds, scenario)
}

// ExploreUpTo is Explore with another number in place of DefaultSeeds.
func ExploreUpTo(t *testing.T, defaultSeeds uint64, scenario func(w *World)) uint64 {
	t.Helper()
	if *onlySeed != 0 {
		if v := Run(*onlySeed, t.Output(), scenario); v != nil {
			t.Fatal(v)
		}
		return 1
	}
	var count uint64
	for seed, last := *fromSeed, lastSeed(defaultSeeds); seed <= last; seed++ {
		if v := Run(seed, nil, scenario); v != nil {
			t.Fatalf("%v\nFor the trace, in this test's folder: go test -v -run '^%s$' -seed %d", v, t.Name(), seed)
		}
		count++
	}
	if count == 0 {
		t.Fatalf("no seed was played: -from is %d, and -seeds names the last seed, not their number", *fromSeed)
	}
	return count
}

func lastSeed(defaultSeeds uint64) uint64 {
	switch {
	case *seeds != 0:
		return *seeds
	case testkit.Exhaustive():
		return ExhaustiveSeeds
	case testkit.All():
		return defaultSeeds
	}
	return uint64(testkit.Fewer(QuickSeeds))
}

// Control plays a scenario with a known fault. It fails the test unless one of the first
// DefaultSeeds seeds ends with a violation of want.
func Control(t *testing.T, want Invariant, scenario func(w *World)) {
	t.Helper()
	ControlUpTo(t, DefaultSeeds, want, scenario)
}

// ControlUpTo is Control for a scenario that its test plays with ExploreUpTo.
func ControlUpTo(t *testing.T, defaultSeeds uint64, want Invariant, scenario func(w *World)) {
	t.Helper()
	for seed := uint64(1); seed <= defaultSeeds; seed++ {
		if v := Run(seed, nil, scenario); v != nil && v.Invariant == want {
			t.Logf("seed %d: %v", seed, v)
			return
		}
	}
	t.Errorf("no seed violates %q", want)
}
