package cluster

import (
	"cmp"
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

// defaultSettings are Valkey's, but with a short node timeout.
var defaultSettings = cluster.Settings{
	Address:          topology.Address{Port: port, BusPort: busPort},
	NodeTimeout:      nodeTimeout,
	ManualTimeout:    5 * time.Second,
	BanFor:           time.Minute,
	ReplPingPeriod:   10 * time.Second,
	GossipPercent:    10,
	ValidityFactor:   10,
	MigrationBarrier: 1,
	FullCoverage:     true,
	ReplicaMigration: true,
}

// flaws are deliberate faults of the driver, for the controls.
type flaws struct {
	serveWhenDown  bool
	neverPause     bool // for a manual failover
	sendBeforeSave bool // a save counts as durable when it begins
	hideLoss       bool // a node that starts empty does not say so
	ignoreLease    bool

	drop func(to *server, p *wire.Packet) bool
}

// fleet is all hosts of one run.
type fleet struct {
	w          *sim.World
	hosts      []*host
	byIP, byID map[string]*host
	flaws      flaws
	newStore   func(s *server) *store // nil if the nodes have no keys
	stormy     bool                   // faults are being injected
	large      bool                   // to save memory, the nodes keep no nodes.conf and no view

	reached        map[string]int // how often the log had each of these texts
	packets, bytes int
	acknowledged   int64                      // writes
	rivalsSince    map[[2]*host]time.Duration // the pairs that take writes for the same slot
}

func newFleet(w *sim.World, size int) *fleet {
	f := &fleet{w: w, byIP: map[string]*host{}, byID: map[string]*host{}}
	for i := range size {
		ip := fmt.Sprintf("10.0.%d.%d", i/256, i%256)
		h := &host{Host: sim.NewHost(w, ip), w: w, fleet: f, settings: defaultSettings}
		f.hosts = append(f.hosts, h)
		f.byIP[ip] = h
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
			slots := slotsOfShard(i, shards)
			f.must(h.server.admin("ADDSLOTS", func(a *cluster.Admin) error { return a.AddSlots(slots) }))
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
			l.Flags = wire.Primary
			l.Epoch = uint64(i + 1)
			l.Slots = slotsOfShard(i, shards)
		} else {
			l.Primary = lines[i%shards].ID
		}
	}
	for i, h := range f.hosts {
		h.offset = 1
		h.file = &nodesconf.File{Nodes: slices.Clone(lines)}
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

// run lets time pass, and watches for two writers of a slot.
func (f *fleet) run(d time.Duration) {
	end := f.w.Now() + d
	for f.w.Now() < end {
		f.w.Advance(2 * cluster.TickPeriod)
		f.checkWriters()
	}
}

// checkWriters checks the invariant oneWriter. An old owner stops when it has heard no majority for
// the node timeout, or when a ping brings it the news.
func (f *fleet) checkWriters() {
	const window = nodeTimeout + nodeTimeout/2
	rivalsSince := map[[2]*host]time.Duration{}
	for _, pair := range f.rivals() {
		since := cmp.Or(f.rivalsSince[pair], f.w.Now())
		if f.w.Now()-since > window {
			f.w.Failf(oneWriter, "%s and %s since %v", pair[0].Name, pair[1].Name, since)
		}
		rivalsSince[pair] = since
	}
	f.rivalsSince = rivalsSince
}

// rivals returns the pairs of hosts that take writes for the same slot, unless an operator has caused that.
func (f *fleet) rivals() (pairs [][2]*host) {
	taken := none
	for i, a := range f.hosts {
		slots := a.server.writable()
		if slots == none {
			continue
		}
		if slots.Overlaps(taken) {
			for _, b := range f.hosts[:i] {
				excused := a.ApartFor(b.Host) > 0 && f.mayFork()
				if slots.Overlaps(b.server.writable()) && !excused {
					pairs = append(pairs, [2]*host{a, b})
				}
			}
		}
		taken = taken.Union(slots)
	}
	return pairs
}

// settle waits until all nodes agree, which is the invariant converges.
func (f *fleet) settle() {
	deadline := f.w.Now() + 30*nodeTimeout
	for {
		h, problem := f.disagreement()
		if h == nil {
			return
		}
		if f.w.Now() > deadline {
			f.w.Failf(converges, "%s %s:\n%s", h.Name, problem, h.server.m.File().Format())
		}
		f.run(nodeTimeout / 4)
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
		case h.server.role != h.server.m.Role() || h.server.view.Down || h.server.view.Myself.Slots != *me.Slots:
			return h, "has yet to update its routing"
		case p != nil && p.server.role.Primary != "":
			return h, "follows a replica"
		case p == nil && epochs[me.Epoch]:
			return h, "shares its epoch"
		case p == nil:
			epochs[me.Epoch] = true
		}
		for _, other := range f.hosts {
			if other.Up() && !other.server.agreesWith(me) {
				return other, fmt.Sprintf("is wrong about %s", me.AppendFor(nil, topology.Client{}))
			}
		}
	}
	return nil, ""
}

// agreesWith reports whether s has a working link to a node, and sees it as that sees itself.
func (s *server) agreesWith(n cluster.Member) bool {
	seen, known := s.m.Member(n.ID)
	if !known || !seen.Connected || seen.Flags.Any(wire.Suspected|wire.Failed) {
		return false
	}
	return seen.Primary == n.Primary && seen.ShardID == n.ShardID && seen.Epoch == n.Epoch && *seen.Slots == *n.Slots
}
