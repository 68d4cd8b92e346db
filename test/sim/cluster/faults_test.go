package cluster

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/test/sim"
)

const (
	longestFault = 5 * nodeTimeout
	slowLatency  = 400 * time.Millisecond
)

func (s *server) meet(other *host) {
	s.change(func() { s.m.Admin.Meet(other.Name, port, busPort) })
}

func (s *server) replicate(primary *host) error {
	return s.admin("REPLICATE "+primary.Name, func(a *cluster.Admin) error { return a.Replicate(primary.id, false) })
}

func (s *server) failover(mode cluster.FailoverMode) error {
	return s.admin(fmt.Sprint("FAILOVER ", mode), func(a *cluster.Admin) error { return a.Failover(mode) })
}

func (s *server) setSlot(slot int, action cluster.SlotAction, node *host) error {
	return s.admin("SETSLOT", func(a *cluster.Admin) error {
		return a.SetSlot(cluster.SlotChange{Slot: slot, Action: action, Node: node.id})
	})
}

// faultTime is as often longer than the node timeout as shorter.
func faultTime(w *sim.World) time.Duration {
	return time.Duration(w.Intn(int(longestFault))) >> w.Intn(3)
}

var faults = []func(s *server){
	crash, crash, split, split, migrate, migrate,
	func(s *server) { s.fleet.isolate(faultTime(s.w), s.host) },
	func(s *server) { s.Partition(sim.Pick(s.w, s.fleet.hosts...).Host, faultTime(s.w)) },
	func(s *server) { s.Pause(faultTime(s.w)) },
	func(s *server) { s.slowUntil = s.w.Now() + faultTime(s.w) },
	func(s *server) { s.lagUntil = s.w.Now() + faultTime(s.w) },
	manualFailover,
	func(s *server) { _ = s.failover(cluster.Graceful) },
	cutLinks,
	chainReplicas,
}

// storm injects random faults, and returns when the last one has ended.
func (f *fleet) storm() {
	f.stormy = true
	for range 12 {
		if h := sim.Pick(f.w, f.hosts...); h.Running() {
			sim.Pick(f.w, faults...)(h.server)
		}
		f.run(f.w.UpTo(2 * nodeTimeout))
	}
	f.stormy = false
	f.run(longestFault)
}

// crash kills s for some time. It may come back without its data.
func crash(s *server) {
	s.kill(s.w.OneIn(2))
	if s.w.OneIn(4) {
		s.offset = 0
	}
	s.w.After(faultTime(s.w), func() { s.start(0) })
}

// isolate cuts a group off from all other hosts.
func (f *fleet) isolate(d time.Duration, group ...*host) {
	for _, in := range group {
		f.w.Logf("%s is cut off for %v", in.Name, d)
		for _, out := range f.hosts {
			if !slices.Contains(group, out) {
				in.Partition(out.Host, d)
			}
		}
	}
}

// split cuts about a third of the hosts off.
func split(s *server) {
	group := slices.DeleteFunc(slices.Clone(s.fleet.hosts), func(*host) bool { return !s.w.OneIn(3) })
	s.fleet.isolate(faultTime(s.w), group...)
}

// cutLinks resets the connections of s, and loses the packets on their way.
func cutLinks(s *server) {
	for _, l := range s.m.Links() {
		if k := socketOf(l.Link); k.other != nil {
			clear(k.queue)
		}
		s.step(func() { s.m.Lost(l.Link) })
	}
}

func manualFailover(s *server) {
	mode := sim.Pick(s.w, cluster.Graceful, cluster.Force, cluster.Takeover)
	primary := s.fleet.byID[s.role.Primary]
	err := s.failover(mode)
	if err == nil && mode == cluster.Takeover && primary != nil && s.ApartFor(primary.Host) > 0 {
		primary.deposedUnheard = true
	}
}

// chainReplicas is an operator's mistake. The replica s leaves its shard, gets a replica of its own,
// and then returns.
func chainReplicas(s *server) {
	primary := s.fleet.byID[s.role.Primary]
	other := sim.Pick(s.w, s.fleet.hosts...)
	if primary == nil || other == s.host || other.server.role.Primary == "" {
		return
	}
	s.w.Logf("%s leaves its shard", s.Name)
	s.offset = 0
	s.change(func() { s.m.Admin.Detach() })
	s.After(cluster.TickPeriod, func() {
		if other.Running() {
			_ = other.server.replicate(s.host) // may fail if other has not heard of the change
		}
		_ = s.replicate(primary) // may fail if primary has been replaced
	})
}

// migrate plays the end of an atomic slot migration from the shard of s, often with a failure of
// either side at the worst moment.
func migrate(s *server) {
	primaryOf := func(h *host) *server {
		if p := s.fleet.byID[h.server.role.Primary]; p != nil {
			return p.server
		}
		return h.server
	}
	w := s.w
	source := primaryOf(s.host)
	target := primaryOf(sim.Pick(w, s.fleet.hosts...))
	if source == target || source.ApartFor(target.Host) > 0 || !source.serves() || !target.serves() {
		return
	}
	var slots *topology.SlotSet
	for first, last := range source.writable().Ranges() {
		slots = slotRange(first, sim.Pick(w, first, (first+last)/2, last))
	}
	if seen, _ := target.m.Member(source.id); !slots.Without(seen.Slots).Empty() {
		return // the target refuses
	}
	target.step(func() { target.m.Admin.Reserve(source.id, slots) })
	target.After(5*saveTime, func() { handOver(source, target, slots) })
}

func handOver(source, target *server, slots *topology.SlotSet) {
	w := source.w
	end := func(s *server) { s.step(func() { s.m.Admin.EndMigration(slots) }) }
	if source.dead || target.m.Reserving(slots) || !slots.Without(source.writable()).Empty() {
		end(target)
		return
	}
	w.Logf("%s migrates %d slots to %s", source.Name, slots.Len(), target.Name)
	source.change(func() { source.m.Admin.Grant(target.id, slots) })
	source.After(2*source.settings.ManualTimeout, func() { end(source) })
	target.After(w.UpTo(latency), func() {
		target.change(func() { target.m.Admin.Claim(slots) })
		end(target)
	})
	if w.OneIn(2) {
		victim := sim.Pick(w, source, target)
		victim.After(w.UpTo(4*saveTime), func() { sim.Pick(w, crash, split, cutLinks)(victim) })
	}
}
