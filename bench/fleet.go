package main

import (
	"slices"

	"sigrun/test/harness"
)

// replicationSettings go to both kinds of server. No sync waits for further replicas, and no replica is dropped for
// lagging.
var replicationSettings = []string{
	"dual-channel-replication-enabled yes",
	"repl-diskless-sync-delay 0",
	"client-output-buffer-limit replica 0 0 0",
}

// fleetRounds limits -rounds, because a round with several servers takes long.
const fleetRounds = 3

// trial is a measurement on a primary and its replicas, once for each contender.
type trial struct {
	replicas int
	allCores bool                  // otherwise replicas share the generator's cores
	fill     func(s *harness.Node) // may be nil
	measure  func(who int, f *harness.Fleet) float64
}

// run lets the fleets take turns.
func (t trial) run(r *rig) samples {
	var fleets [2]*harness.Fleet
	forBoth(func(who int) { fleets[who] = t.start(r, who) })
	return sample(min(r.rounds, fleetRounds), func(who int) float64 { return t.measure(who, fleets[who]) })
}

func (t trial) start(r *rig, who int) *harness.Fleet {
	k := r.kinds[who].With(replicationSettings...)
	primary, replica := pinned(k, r.cores.server), pinned(k, r.cores.generator)
	if t.allCores {
		primary = pinned(k, r.cores.all)
		replica = primary
	}
	f := harness.StartFleet(r.newScope(), primary, slices.Repeat([]harness.Kind{replica}, t.replicas)...)
	if t.fill != nil {
		t.fill(f.Primary)
	}
	catchUp(f)
	return f
}

// catchUp returns when all replicas have applied everything that was written so far. It does not poll, which would
// add to the CPU time of the servers.
func catchUp(f *harness.Fleet) {
	f.Primary.Do("INCR", "marker")
	f.Primary.Run("WAIT %d 0", len(f.Replicas))
}
