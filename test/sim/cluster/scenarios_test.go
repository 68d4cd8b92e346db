package cluster

import (
	"testing"
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/testkit"
	"sigrun/test/sim"
)

func TestScenarios(t *testing.T) {
	seeds := uint64(testkit.Fewer(3))
	if testkit.All() {
		seeds = 10
	}
	for name, c := range map[string]struct {
		hosts int
		play  func(f *fleet)
	}{
		"a crash is repaired right after the timeout":           {6, promptFailover},
		"the replica with the most data wins":                   {9, bestReplicaWins},
		"among equals, the lowest priority wins":                {9, priorityBreaksTies},
		"a minority stops at the timeout":                       {6, minorityStops},
		"a thawed primary takes no write":                       {6, thawAfterFailover},
		"a stall without a failover costs a round trip":         {6, harmlessStall},
		"a primary that nobody can replace does not wait":       {4, irreplaceable},
		"a primary that starts alone is up, but takes no write": {6, startAlone},
		"a planned failover loses nothing":                      {6, plannedFailover},
		"a planned failover times out":                          {6, plannedFailoverTimesOut},
		"an empty primary makes way":                            {6, emptyRestart},
		"an empty replica is not elected":                       {6, emptyReplica},
		"an epoch collision does not undo a takeover":           {6, collisionAfterTakeover},
		"a forgotten node stays out until it is met":            {6, forgottenNode},
		"a spare replica moves to an orphan":                    {7, replicaMigration},
		"an open slot follows a failover and is taken over":     {6, openSlot},
		"two nodes come back at other addresses":                {6, newAddress},
		"a replica follows the last slot of its shard":          {6, lastSlot},
		"a demoted primary ignores an old FAIL":                 {6, staleFailure},
		"a replica that has missed a migration is elected":      {6, missedMigration},
		"a grant outlives the process of the source":            {6, grantAfterRestart},
		"a claim and an election get different epochs":          {6, electionDuringReservation},
		"many primaries fail at once":                           {22, massFailure},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range seeds {
				if v := sim.Run(seed, nil, func(w *sim.World) { c.play(newFleet(w, c.hosts)) }); v != nil {
					t.Fatalf("seed %d: %v", seed, v)
				}
			}
		})
	}
}

// threeShards starts a cluster, and returns the first primary and its replica.
func (f *fleet) threeShards() (primary, replica *server) {
	f.restore(3, cluster.TickPeriod)
	f.settle()
	f.run(nodeTimeout + f.w.UpTo(nodeTimeout))
	return f.hosts[0].server, f.hosts[3].server
}

func (s *server) knows(other *host) bool {
	_, known := s.m.Member(other.id)
	return known
}

func (f *fleet) checkWrites() {
	f.settle()
	kept := int64(0)
	for _, h := range f.hosts {
		if h.server.serves() {
			kept += h.offset - 1
		}
	}
	if kept != f.acknowledged {
		f.w.Failf(losesNothing, "%d of %d are left", kept, f.acknowledged)
	}
}

func promptFailover(f *fleet) {
	primary, replica := f.threeShards()
	primary.kill(false)
	took := f.await(nodeTimeout+2*cluster.TickPeriod, "the failover", replica.serves)
	f.expect(took > nodeTimeout*9/10, "the failover came after only %v", took)
	primary.start(0)
	f.settle()
	f.expect(primary.server.role.Primary == replica.id, "the old primary does not follow")
	f.flaws.drop = func(_ *server, p *wire.Packet) bool {
		f.expect(!p.Flags.Any(wire.PrimaryFailed), "%s still says that its primary has failed", p.Sender)
		return false
	}
	f.run(nodeTimeout)
}

func bestReplicaWins(f *fleet) {
	primary, replica := f.threeShards()
	replica.lagUntil = time.Hour
	f.run(time.Second)
	primary.kill(true)
	f.await(2*nodeTimeout, "the better replica", f.hosts[6].server.serves)
}

func priorityBreaksTies(f *fleet) {
	primary, preferred := f.threeShards()
	other := f.hosts[6].server
	if preferred.id < other.id { // without priorities, the lower ID wins
		preferred, other = other, preferred
	}
	for priority, s := range []*server{preferred, other} {
		s.settings.Priority = uint32(priority + 1)
		s.m.Configure(s.settings)
	}
	f.run(nodeTimeout)
	primary.kill(true)
	preferred.offset = other.offset
	f.await(2*nodeTimeout, "the preferred replica", preferred.serves)
}

func minorityStops(f *fleet) {
	primary, replica := f.threeShards()
	term := primary.m.Lease().Term
	f.isolate(3*nodeTimeout, primary.host)
	f.await(nodeTimeout+cluster.TickPeriod, "the primary to stop", func() bool { return !primary.serves() })
	f.await(nodeTimeout, "the state fail", primary.m.Down)
	f.expect(primary.m.Lease().Term != term, "the writers that wait for an acknowledgement go on waiting")
	f.await(4*nodeTimeout, "its demotion", func() bool {
		f.expect(!primary.serves(), "the old primary serves again")
		return primary.role.Primary == replica.id
	})
}

// thawAfterFailover freezes a primary until it is replaced. In half of the runs it is also cut off
// just after the packets that waited in its sockets, which are from before the failover.
func thawAfterFailover(f *fleet) {
	primary, replica := f.threeShards()
	const freeze = 2 * nodeTimeout
	primary.Pause(freeze)
	if f.w.OneIn(2) {
		f.flaws.drop = func(to *server, p *wire.Packet) bool { return to == primary && p.CurrentEpoch > 3 }
	}
	term := primary.m.Lease().Term
	f.w.Advance(freeze - time.Millisecond)
	f.expect(replica.serves(), "there was no failover")
	for range 1000 {
		f.w.Advance(nodeTimeout / 500)
		if primary.serves() {
			f.w.Failf(oneWriter, "the old primary takes writes")
		}
	}
	f.expect(primary.m.Lease().Term != term, "the writes from before the freeze would be acknowledged")
}

func harmlessStall(f *fleet) {
	primary, _ := f.threeShards()
	term := primary.m.Lease().Term
	stall := nodeTimeout * 9 / 10
	if f.w.OneIn(2) {
		stall = 3 * nodeTimeout
		for _, h := range f.hosts {
			h.Pause(stall)
		}
	}
	primary.Pause(stall)
	f.w.Advance(stall)
	f.await(3*cluster.TickPeriod, "the primary to go on", func() bool {
		f.expect(!primary.m.Down(), "clients get errors")
		return primary.serves()
	})
	f.expect(primary.m.Lease().Term == term, "clients lose their replies")
}

// irreplaceable has two shards, so an election would need the vote of the primary itself.
func irreplaceable(f *fleet) {
	f.restore(2, cluster.TickPeriod)
	f.settle()
	primary := f.hosts[0].server
	f.hosts[1].server.kill(true)
	f.await(2*nodeTimeout, "the state fail", func() bool {
		f.expect(primary.m.Down() || primary.serves(), "writers wait")
		return primary.m.Down()
	})
}

// startAlone is a cluster whose nodes start one by one, each when the last has the state ok.
func startAlone(f *fleet) {
	primary, _ := f.threeShards()
	for _, h := range f.hosts {
		h.server.kill(false)
		h.settings.NodeTimeout = 15 * time.Second
	}
	primary.start(0)
	primary = primary.server
	f.await(3*time.Second, "the state ok", func() bool { return !primary.m.Down() })
	f.expect(!primary.serves(), "it takes writes, although it may have been replaced")
	f.hosts[1].start(0)
	f.await(time.Second, "writes", primary.serves)
}

func plannedFailover(f *fleet) {
	_, replica := f.threeShards()
	replica.slowUntil = time.Hour
	f.must(replica.failover(cluster.Graceful))
	f.await(nodeTimeout, "the failover", func() bool {
		if replica.role.Primary != "" {
			f.must(replica.failover(cluster.Graceful)) // scripts repeat it
		}
		return replica.serves()
	})
	f.checkWrites()
}

func plannedFailoverTimesOut(f *fleet) {
	primary, replica := f.threeShards()
	replica.lagUntil = time.Hour
	f.run(time.Second)
	f.must(replica.failover(cluster.Graceful))
	f.run(primary.settings.ManualTimeout)
	f.expect(!primary.serves() && !replica.serves(), "somebody takes writes")
	f.checkWrites()
	f.expect(primary.serves(), "the primary does not go on")
}

func emptyRestart(f *fleet) {
	primary, replica := f.threeShards()
	replica.updateNow()
	primary.kill(false)
	primary.offset = 0
	primary.start(0)
	f.checkWrites()
}

func emptyReplica(f *fleet) {
	primary, replica := f.threeShards()
	primary.kill(false)
	replica.kill(false)
	replica.offset = 0
	replica.settings.ValidityFactor = 0
	replica.start(0)
	f.run(5 * nodeTimeout)
	replica = replica.server
	f.expect(replica.role.Primary != "", "the empty replica was elected")
	if f.w.OneIn(2) {
		f.must(replica.failover(cluster.Force))
	} else {
		replica.settings.EmptyFailover = true
		replica.m.Configure(replica.settings)
	}
	f.await(2*nodeTimeout, "the failover", replica.serves)
}

func collisionAfterTakeover(f *fleet) {
	primary, replica := f.threeShards()
	f.isolate(2*nodeTimeout, primary.host)
	primary.Partition(replica.Host, 4*nodeTimeout)
	for _, s := range []*server{primary, f.hosts[1].server} {
		s.change(func() { s.m.Admin.BumpEpoch() })
	}
	f.run(time.Second)
	f.must(replica.failover(cluster.Takeover))
	f.settle()
	f.expect(replica.serves(), "the old primary has taken its slots back")
}

func forgottenNode(f *fleet) {
	primary, replica := f.threeShards()
	f.must(primary.admin("FORGET", func(a *cluster.Admin) error { return a.Forget(replica.id) }))
	for range 50 {
		f.run(nodeTimeout / 10)
		for _, h := range f.hosts {
			f.expect(h == replica.host || !h.server.knows(replica.host), "%s knows the forgotten node", h.Name)
		}
	}
	if f.w.OneIn(2) {
		primary.meet(replica.host)
	} else {
		replica.change(func() { _, _ = replica.m.Admin.Reset(false, false) })
		replica.meet(primary.host)
	}
	for range 20 {
		f.run(nodeTimeout / 10)
		f.expect(primary.knows(replica.host), "MEET has not lifted the ban")
	}
	f.settle()
}

func replicaMigration(f *fleet) {
	f.threeShards()
	f.hosts[4].server.kill(false)
	f.run(5 * nodeTimeout)
	moved := func(i int) bool { return f.hosts[i].server.role.Primary == f.hosts[1].id }
	f.expect(moved(3) != moved(6) && !moved(5), "not exactly one of the two spare replicas has moved")
}

func openSlot(f *fleet) {
	source, heir := f.threeShards()
	target := f.hosts[1].server
	f.must(target.setSlot(7, cluster.Importing, source.host))
	f.must(heir.setSlot(7, cluster.Migrating, target.host))
	f.must(source.setSlot(7, cluster.Migrating, target.host))
	source.kill(false)
	f.await(2*nodeTimeout, "the failover", heir.serves)
	f.settle()
	f.expect(target.m.View().Importing[7].ID == heir.id, "the target does not import from the new primary")
	f.expect(heir.m.View().Migrating[7].ID == target.id, "the new primary does not migrate the slot")
	f.must(heir.setSlot(7, cluster.Assign, target.host)) // and nobody tells the target
	f.settle()
	f.expect(target.writable().Has(7) && len(target.m.Myself().Open) == 0, "the target has not taken the slot")
}

func lastSlot(f *fleet) {
	primary, replica := f.threeShards()
	replica.change(func() { replica.m.Admin.DeleteSlots(primary.writable().Without(slotRange(0, 0))) })
	f.must(replica.setSlot(0, cluster.Assign, f.hosts[1]))
	f.expect(replica.role.Primary == f.hosts[1].id, "the replica stays with an empty primary")
}

func staleFailure(f *fleet) {
	primary, replica := f.threeShards()
	f.isolate(2*nodeTimeout, replica.host)
	f.run(nodeTimeout * 7 / 4)
	f.must(replica.failover(cluster.Takeover))
	f.settle()
	f.expect(replica.serves() && !primary.serves(), "the old primary was elected again")
}

func newAddress(f *fleet) {
	primary, replica := f.threeShards()
	for _, s := range []*server{primary, replica} {
		s.kill(false)
		f.byIP[s.Name] = &host{Host: sim.NewHost(f.w, s.Name)}
		s.Name = "1" + s.Name
		f.byIP[s.Name] = s.host
		s.settings.NodeTimeout = time.Hour // recovery must not rely on failure detection
		s.settings.PingInterval = time.Second
		s.start(0)
	}
	f.settle()
	f.expect(primary.server.m.Myself().Address.IP == primary.Name, "the node still tells clients its old address")
}

func massFailure(f *fleet) {
	f.restore(11, cluster.TickPeriod)
	f.settle()
	for _, h := range f.hosts[:5] {
		h.server.kill(false)
	}
	f.await(nodeTimeout*3/2, "five failovers", func() bool { return f.replaced(f.hosts[:5]) })
}

// grant lets the source offer its first slot.
func (f *fleet) grant(source, target *server) *topology.SlotSet {
	slots := slotRange(0, 0)
	target.step(func() { target.m.Admin.Reserve(source.id, slots) })
	f.await(nodeTimeout, "the reservation", func() bool { return !target.m.Reserving(slots) })
	source.change(func() { source.m.Admin.Grant(target.id, slots) })
	return slots
}

func missedMigration(f *fleet) {
	source, heir := f.threeShards()
	target := f.hosts[1].server
	slots := f.grant(source, target)
	source.kill(false)
	standing := false
	f.flaws.drop = func(to *server, p *wire.Packet) bool {
		standing = standing || p.Type == wire.AuthRequest
		tells := p.Type == wire.Update || p.Sender == target.id && p.Type.Heartbeat()
		return to == heir && tells && !standing
	}
	target.change(func() { target.m.Admin.Claim(slots) })
	f.await(2*nodeTimeout, "the failover", func() bool { return heir.role.Primary == "" })
	f.settle()
	f.expect(target.writable().Has(0), "the slot has gone back")
}

// grantAfterRestart has a claim that nobody hears until the source has gone on.
func grantAfterRestart(f *fleet) {
	source, heir := f.threeShards()
	target := f.hosts[1].server
	for _, s := range []*server{heir, f.hosts[4].server} {
		s.settings.NoFailover = true
		s.m.Configure(s.settings)
	}
	for _, h := range f.hosts {
		h.settings.FullCoverage = false
		h.server.m.Configure(h.settings)
	}
	slots := f.grant(source, target)
	f.isolate(10*nodeTimeout, target.host)
	target.change(func() { target.m.Admin.Claim(slots) })
	source.kill(false)
	source.start(0)
	source = source.server
	f.await(8*nodeTimeout, "the source to go on", func() bool {
		f.expect(!target.writable().Has(0), "the target takes writes")
		return source.writable().Has(0)
	})
	f.settle()
	f.expect(source.writable().Has(0), "the late claim has won")
}

// electionDuringReservation has a request for votes that arrives only after the reservation.
func electionDuringReservation(f *fleet) {
	source, heir := f.threeShards()
	target := f.hosts[1].server
	f.isolate(nodeTimeout/2, heir.host)
	f.must(heir.failover(cluster.Force))
	slots := f.grant(source, target)
	f.flaws.drop = func(to *server, p *wire.Packet) bool { return to == target && p.Sender == heir.id }
	f.await(nodeTimeout, "the failover", func() bool { return heir.role.Primary == "" })
	target.change(func() { target.m.Admin.Claim(slots) })
	f.expect(target.m.Myself().Epoch != heir.m.Myself().Epoch, "neither claim beats the other")
}
