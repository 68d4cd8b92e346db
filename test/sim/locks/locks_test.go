package locks_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/testkit"
	"sigrun/test/robustness/variants"
	"sigrun/test/sim"
	"sigrun/test/sim/locks"
)

const seeds = 2000

// TestLocks builds itself again with simulated mutexes, and runs the simulation there.
func TestLocks(t *testing.T) {
	var manager locking.Manager
	manager.Init(1, 0)
	if _, simulated := any(manager.PartitionMutex(0)).(*locks.Mutex); !simulated {
		rebuild(t)
		return
	}
	t.Run("seeds", func(t *testing.T) { t.Logf("played %d seeds", sim.Explore(t, play)) })
	t.Run("a seed repeats its run", func(t *testing.T) {
		var first, second strings.Builder
		sim.Run(1, &first, play)
		sim.Run(1, &second, play)
		if first.Len() == 0 || first.String() != second.String() {
			t.Error("the traces are empty, or differ")
		}
	})
	for bug, broken := range map[string]sim.Invariant{
		"unlisted detached lock": locks.Exclusion,
		"late detached lock":     locks.Exclusion,
		"no fence":               locks.Exclusion,
		"waits attached":         locks.NoDeadlock,
		"observes held locks":    locks.NoDeadlock,
		"waits under lent gate":  locks.NoDeadlock,
	} {
		t.Run(bug, func(t *testing.T) {
			locks.Bug = bug
			defer func() { locks.Bug = "" }()
			sim.ControlUpTo(t, seeds, broken, play)
		})
	}
}

func rebuild(t *testing.T) {
	testkit.Slow(t)
	var args []string
	if !testkit.Exhaustive() {
		args = append(args, fmt.Sprint("-seeds=", seeds))
	}
	flag.Visit(func(f *flag.Flag) {
		if slices.Contains([]string{"from", "seeds", "seed"}, f.Name) {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	out, err := variants.Rerun(t, t.Name(), variants.Locks, args...)
	t.Log(out)
	testkit.NoError(t, err)
}
