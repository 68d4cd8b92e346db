package rig

import (
	"slices"

	"sigrun/test/harness"
)

// ReplicationSettings go to both kinds of server. No sync waits for further replicas, and no replica is dropped for
// lagging.
var ReplicationSettings = []string{
	"dual-channel-replication-enabled yes",
	"repl-diskless-sync-delay 0",
	"client-output-buffer-limit replica 0 0 0",
}

// fleetRounds limits -rounds, because a round with several servers takes long.
const fleetRounds = 3

// Trial is a measurement on a primary and its replicas, once for each contender.
type Trial struct {
	Replicas int
	AllCores bool                  // otherwise replicas share the generator's cores
	Fill     func(s *harness.Node) // may be nil
	Measure  func(who int, f *harness.Fleet) float64
}

// Run lets the fleets take turns.
func (t Trial) Run(r *Rig) Samples {
	var fleets [2]*harness.Fleet
	ForBoth(func(who int) { fleets[who] = t.Start(r, who) })
	return Sample(min(r.Rounds, fleetRounds), func(who int) float64 { return t.Measure(who, fleets[who]) })
}

// Start returns a filled fleet of one contender, whose replicas have caught up.
func (t Trial) Start(r *Rig, who int) *harness.Fleet {
	k := r.Kinds[who].With(ReplicationSettings...)
	primary, replica := Pinned(k, r.Cores.Server), Pinned(k, r.Cores.Generator)
	if t.AllCores {
		primary = Pinned(k, r.Cores.All)
		replica = primary
	}
	f := harness.StartFleet(r.NewScope(), primary, slices.Repeat([]harness.Kind{replica}, t.Replicas)...)
	if t.Fill != nil {
		t.Fill(f.Primary)
	}
	CatchUp(f)
	return f
}

// CatchUp returns when all replicas have applied everything that was written so far. It does not poll, which would
// add to the CPU time of the servers.
func CatchUp(f *harness.Fleet) {
	f.Primary.Do("INCR", "marker")
	f.Primary.Run("WAIT %d 0", len(f.Replicas))
}
