package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/test/sim"
)

const (
	oneWriter     sim.Invariant = "two nodes take writes for a slot only for a bounded time"
	converges     sim.Invariant = "after the faults, all nodes agree and every slot is served"
	keepsPromises sim.Invariant = "epochs and votes survive a crash, and nobody votes twice"
	losesNothing  sim.Invariant = "no acknowledged write is lost"
	asSpecified   sim.Invariant = "the scenario goes as specified"
)

const (
	nodeTimeout   = 2 * time.Second
	port, busPort = 6379, 16379
)

// flaws are deliberate faults of the driver, for the controls.
type flaws struct {
	serveWhenDown, neverPause, sendBeforeSave, hideLoss, ignoreLease, ignoreUnsettled bool

	drop func(to *server, p *wire.Packet) bool
}

// fleet is all hosts of one run.
type fleet struct {
	w          *sim.World
	hosts      []*host
	byIP, byID map[string]*host
	flaws      flaws
	afterStep  func(s *server) // may be nil
	stormy     bool            // faults are being injected
	diskless   bool            // nobody restarts, so nodes.conf need not be kept

	reached        map[string]int // how often the log had each of these texts
	packets, bytes int
	acknowledged   int64
	rivalsSince    map[[2]*host]time.Duration
}

func newFleet(w *sim.World, size int) *fleet {
	f := &fleet{w: w, byIP: map[string]*host{}, byID: map[string]*host{}}
	for i := range size {
		h := &host{Host: sim.NewHost(w, fmt.Sprintf("10.0.%d.%d", i/256, i%256)), w: w, fleet: f, settings: cluster.Settings{
			Address: topology.Address{Port: port, BusPort: busPort}, NodeTimeout: nodeTimeout, ManualTimeout: 5 * time.Second,
			BanFor: time.Minute, ReplPingPeriod: 10 * time.Second, GossipPercent: 10, ValidityFactor: 10, MigrationBarrier: 1,
			FullCoverage: true, ReplicaMigration: true}}
		f.hosts, f.byIP[h.Name] = append(f.hosts, h), h
	}
	return f
}

func (f *fleet) newID() string { return fmt.Sprintf("%016x%024d", f.w.Rand.Uint64(), 0) }

func (f *fleet) log(s *server, text string) {
	f.w.Logf("%s %s", s.Name, text)
	for situation := range f.reached {
		if strings.Contains(text, situation) {
			f.reached[situation]++
		}
	}
}

func slotRange(first, last int) *topology.SlotSet {
	var slots topology.SlotSet
	slots.AddRange(first, last)
	return &slots
}

func slotsOfShard(i, shards int) *topology.SlotSet {
	return slotRange(i*hashslot.Slots/shards, (i+1)*hashslot.Slots/shards-1)
}

// create builds a cluster from blank nodes, as an operator does. The first hosts are the
// primaries, and host i belongs to shard i%shards.
func (f *fleet) create(shards int) {
	for i, h := range f.hosts {
		h.start(f.w.UpTo(cluster.TickPeriod))
		if i < shards {
			f.must(h.server.admin("ADDSLOTS", func(a *cluster.Admin) error { return a.AddSlots(slotsOfShard(i, shards)) }))
		}
		if i > 0 {
			h.server.meet(f.hosts[f.w.Intn(i)])
		}
	}
	f.settle()
	for i, h := range f.hosts[shards:] {
		f.must(h.server.replicate(f.hosts[i%shards]))
	}
	f.settle()
	f.w.Advance(3 * cluster.TickPeriod)
}

// restore is create from ready-made files. The nodes begin to connect within spread.
func (f *fleet) restore(shards int, spread time.Duration) {
	lines := make([]nodesconf.Node, len(f.hosts))
	for i, h := range f.hosts {
		l := &lines[i]
		*l = nodesconf.Node{ID: f.newID(), Address: h.settings.Address, Flags: wire.Replica, Slots: none}
		l.Address.IP = h.Name
		if i < shards {
			l.Flags, l.Epoch, l.Slots = wire.Primary, uint64(i+1), slotsOfShard(i, shards)
		} else {
			l.Primary = lines[i%shards].ID
		}
	}
	for i, h := range f.hosts {
		h.file, h.offset = &nodesconf.File{Nodes: slices.Clone(lines)}, 1
		h.file.Nodes[i].Flags |= wire.Myself
		h.start(time.Duration(f.w.Intn(int(spread))))
	}
	f.w.Advance(spread + 2*time.Second)
}

func (f *fleet) must(err error) { f.expect(err == nil, "%v", err) }

func (f *fleet) expect(ok bool, format string, args ...any) {
	if !ok {
		f.w.Failf(asSpecified, format, args...)
	}
}

// await returns how long it took for done to hold.
func (f *fleet) await(limit time.Duration, what string, done func() bool) time.Duration {
	began := f.w.Now()
	for !done() {
		f.expect(f.w.Now()-began < limit, "waited %v for %s", limit, what)
		f.w.Advance(cluster.TickPeriod / 2)
	}
	return f.w.Now() - began
}

// mayFork reports whether both sides of a partition can count a majority. Only TAKEOVER can
// cause that: it replaces a voter without a vote, so each side counts its own.
func (f *fleet) mayFork() bool {
	return slices.ContainsFunc(f.hosts, func(h *host) bool { return h.deposedUnheard })
}

// run lets time pass, and watches for two writers of a slot. An old owner stops when it has heard
// no majority for the node timeout, or when a ping brings it the news.
func (f *fleet) run(d time.Duration) {
	const window = nodeTimeout + nodeTimeout/2
	for end := f.w.Now() + d; f.w.Now() < end; {
		f.w.Advance(2 * cluster.TickPeriod)
		rivals, taken := map[[2]*host]time.Duration{}, none
		for i, a := range f.hosts {
			slots := a.server.writable()
			if slots == none {
				continue
			}
			for j := 0; j < i && slots.Overlaps(taken); j++ {
				pair := [2]*host{a, f.hosts[j]}
				if !slots.Overlaps(pair[1].server.writable()) || a.ApartFor(pair[1].Host) > 0 && f.mayFork() {
					continue
				}
				rivals[pair] = f.rivalsSince[pair]
				if rivals[pair] == 0 {
					rivals[pair] = f.w.Now()
				} else if f.w.Now()-rivals[pair] > window {
					f.w.Failf(oneWriter, "%s and %s since %v", a.Name, pair[1].Name, rivals[pair])
				}
			}
			taken = taken.Union(slots)
		}
		f.rivalsSince = rivals
	}
}

func (f *fleet) settle() {
	for deadline := f.w.Now() + 30*nodeTimeout; ; f.run(nodeTimeout / 4) {
		h, problem := f.disagreement()
		if h == nil {
			return
		}
		if f.w.Now() > deadline {
			f.w.Failf(converges, "%s %s:\n%s", h.Name, problem, h.server.m.File().Format())
		}
	}
}

// disagreement finds a living host that is down, or sees another one differently than that sees itself.
func (f *fleet) disagreement() (_ *host, problem string) {
	epochs := map[uint64]bool{}
	for _, h := range f.hosts {
		if !h.Up() {
			continue
		}
		me := h.server.m.Myself()
		switch p := f.byID[me.Primary]; {
		case h.server.m.Down() || h.server.role.HoldWrites:
			return h, "takes no writes"
		case p != nil && p.server.role.Primary != "":
			return h, "follows a replica"
		case p == nil && epochs[me.Epoch]:
			return h, "shares its epoch"
		case p == nil:
			epochs[me.Epoch] = true
		}
		for _, o := range f.hosts {
			seen, known := o.server.m.Member(h.id)
			if o.Up() && (!known || seen.Primary != me.Primary || *seen.Slots != *me.Slots || seen.Epoch != me.Epoch ||
				seen.ShardID != me.ShardID || seen.Flags.Any(wire.Suspected|wire.Failed) || !seen.Connected) {
				return o, fmt.Sprintf("is wrong about %s", me.AppendFor(nil, topology.Client{}))
			}
		}
	}
	return nil, ""
}
