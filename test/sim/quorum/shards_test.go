package quorum

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/testkit"
	"sigrun/test/sim"
)

const maxSites = 4

// shardFlaws are bugs for the controls.
type shardFlaws struct {
	servesByMap         bool
	tellsBeforeCommit   bool
	afterTimeout        shards.Phase // a ready target that has waited long acts as if the source had this phase
	trustsAnyReady      bool
	releasesAfterCancel bool
	expiresDuringHold   bool
	flushesReadyCopy    bool
	snapshotsLackRecord bool
	servesAfterRecovery bool
}

// cluster is one run of several groups.
type cluster struct {
	w        *sim.World
	flaws    shardFlaws
	sites    []*site // the first has the coordinator
	moveSize int64   // a slot counts as one byte
	reached  map[string]int
	onStep   func(s *site) // follows the commit of a step of a move

	apartUntil [maxSites][maxSites]time.Duration // by sender and receiver
	slowUntil  time.Duration
	calmAt     time.Duration
	isAtRest   bool // the operator only repairs

	writes     int
	versions   [len(usedSlots)][]string      // the true history of each slot
	answeredAt [len(usedSlots)]time.Duration // when the newest request arrived that has been answered
}

// site is the addresses of one shard, and the group that is there.
type site struct {
	c       *cluster
	index   int
	g       *group
	effects map[int]*effect // by the number of their unit

	committed   shardData
	judged      int   // how many bytes of the group's history that covers
	recoveredAt []int // the lengths of the history at each recovery
	isLost      bool  // the shard has lost part of its log, and is not readmitted yet
	mayHaveLost [len(usedSlots)]bool
	// flushedMove is a move whose release a flush has followed. If a recovery undoes that release, the flush counts.
	flushedMove uint64
}

func (s *site) String() string { return fmt.Sprint("group ", s.index) }

// prefix begins the names of the site's machines. It accepts nil.
func (s *site) prefix() string {
	if s == nil {
		return ""
	}
	return fmt.Sprint(s.index)
}

func (s *site) addrOf(inGroup quorum.Addr) quorum.Addr {
	inGroup.Host = s.prefix() + inGroup.Host
	return inGroup
}

func (s *site) addrs() (all []quorum.Addr) {
	for _, m := range s.g.machines {
		all = append(all, s.addrOf(m.addr))
	}
	return all
}

// leader returns the shard's part of the group's latest leader, or nil.
func (s *site) leader() *shardLeader {
	if m := s.g.leader(); m != nil {
		return m.proc.data.shard
	}
	return nil
}

func newCluster(w *sim.World, reached map[string]int) *cluster {
	c := &cluster{w: w, reached: reached, moveSize: sim.Pick[int64](w, 2000, 4000, hashslot.Slots)}
	c.onStep = c.strikeSoon
	for slot := range c.versions {
		c.versions[slot] = []string{""}
	}
	for i := range sim.Pick(w, 3, 3, 4) {
		s := &site{c: c, index: i}
		c.sites = append(c.sites, s)
		s.foundGroup(sim.Pick(w, 1, 3, 3))
	}
	return c
}

// foundGroup starts empty servers at the site.
func (s *site) foundGroup(size int) {
	w := s.c.w
	set := randomSettings(w)
	set.size, set.origin, set.timeout = size, fromNothing, 500*time.Millisecond
	set.clientPause, set.entrySize, set.maxBehind = 4*time.Second, 200, 4000
	set.snapshotEvery, set.segmentSize = sim.Pick[int64](w, 2000, 8000), 4000
	s.g = newGroup(w, set)
	s.g.site, s.effects, s.judged, s.recoveredAt = s, map[int]*effect{}, 0, nil
	s.committed = shardData{record: new(shards.Record)}
	s.g.start()
}

// dial returns a leader that is known at one of some addresses, or nil. It may have been deposed without knowing. With
// astray, the names lead to any site.
func (c *cluster) dial(from *shardLeader, to []quorum.Addr, astray bool) *shardLeader {
	var found []*shardLeader
	for _, addr := range to {
		s := c.sites[addr.Host[0]-'0']
		if astray && c.w.Now() < c.calmAt {
			s = sim.Pick(c.w, c.sites...)
		}
		if s.g.at(quorum.Addr{Host: addr.Host[1:]}).proc == nil || c.isApart(from.s, s) || s == from.s {
			continue
		}
		for _, m := range s.g.machines {
			if p := m.proc; p != nil && p.data.shard != nil && p.pausedUntil <= c.w.Now() {
				found = append(found, p.data.shard)
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	return sim.Pick(c.w, found...)
}

func (c *cluster) isApart(from, to *site) bool { return c.w.Now() < c.apartUntil[from.index][to.index] }

// send calls arrive at another leader. A partition delays it, as TCP would, even beyond the sender's death.
func (c *cluster) send(from, to *shardLeader, arrive func()) {
	delay := max(c.apartUntil[from.s.index][to.s.index]-c.w.Now(), 0) + c.w.UpTo(latency)
	if c.w.Now() < c.slowUntil {
		delay += c.w.UpTo(time.Second)
	}
	to.after(delay, arrive)
}

func (c *cluster) cutOff(s *site, d time.Duration) {
	c.w.Logf("=== %v is cut off from the other shards for %v", s, d)
	for _, other := range c.sites {
		c.apartUntil[s.index][other.index], c.apartUntil[other.index][s.index] = c.w.Now()+d, c.w.Now()+d
	}
}

// runClients sends commands to every leader, so also to one that was replaced without knowing.
func (c *cluster) runClients() {
	for _, s := range c.sites {
		for _, m := range s.g.machines {
			if m.proc == nil || m.proc.data.shard == nil {
				continue
			}
			l, slot := m.proc.data.shard, c.w.Intn(len(usedSlots))
			if move := l.machine.Exporting(); move != nil { // these are the slots at risk
				slot = max(slices.IndexFunc(usedSlots[slot/2:], move.Slots.Has)+slot/2, 0)
			}
			l.after(0, func() { l.serve(slot) })
		}
	}
	c.w.After(c.w.UpTo(300*time.Millisecond), c.runClients)
}

// runOperator keeps changing the goals, and replaces lost shards.
func (c *cluster) runOperator() {
	w := c.w
	w.After(w.UpTo(3*time.Second), c.runOperator)
	for _, s := range c.sites {
		l := s.leader()
		isClaimed := l != nil && l.machine.Claimed() != "" && !l.data.record.Recovered
		// Nothing else can tell an empty coordinator about its shards, so the operator waits until each has reached it.
		isUnheard := func(o *site) bool { return o != s && o.committed.record.Shard != 0 && !l.calledBy[o.index] }
		if isClaimed && (s.index != 0 || !slices.ContainsFunc(c.sites, isUnheard)) {
			l.after(0, func() { l.step(func() { c.logRequest("replace", l.machine.Replace()) }) })
		}
	}
	coordinator, other := c.sites[0].leader(), sim.Pick(w, c.sites[1:]...)
	// If the only shard is recovered to a time before it had a record, no cluster is left.
	isShard := func(s *site) bool { return s.committed.record.Shard != 0 }
	if coordinator != nil && coordinator.data.record.Map == nil && !slices.ContainsFunc(c.sites, isShard) {
		coordinator.after(0,
			func() { coordinator.step(func() { c.logRequest("found", coordinator.machine.Add(nil)) }) })
	}
	if coordinator == nil || c.isAtRest || coordinator.data.record.Map == nil {
		return
	}
	m := coordinator.machine
	switch w.Intn(4) {
	case 0:
		c.add(coordinator, other)
	case 1:
		coordinator.after(0,
			func() { coordinator.step(func() { c.logRequest("remove", m.Remove(other.addrs()[0].Client())) }) })
	default:
		wanted := shards.Assignment{To: sim.Pick(w, coordinator.data.record.Map.Shards...).ID}
		first := sim.Pick(w, usedSlots[:]...)
		wanted.Slots.AddRange(first, min(first+w.Intn(4000), hashslot.Slots-1))
		coordinator.after(0,
			func() { coordinator.step(func() { c.logRequest("assign", m.Assign([]shards.Assignment{wanted})) }) })
	}
}

func (c *cluster) add(coordinator *shardLeader, s *site) {
	coordinator.exchange(s.addrs(), coordinator.status(nil), func(reply *shards.Status) {
		if reply != nil {
			coordinator.step(func() { c.logRequest("add", coordinator.machine.Add([]*shards.Status{reply})) })
		}
	})
}

func (c *cluster) logRequest(name string, err error) {
	c.w.Logf("=== the operator's request to %s: %v", name, err)
	if err == nil {
		c.reached[name]++
	}
}

// begin makes a cluster of all groups, and starts the clients and the operator.
func (c *cluster) begin() {
	c.runClients()
	c.await(clusterSettles, "a cluster", func() bool {
		coordinator := c.sites[0].leader()
		if coordinator == nil {
			return false
		}
		missing := func(s *site) bool { return coordinator.announced.Find(s.addrs()[0].Client()) == nil }
		i := slices.IndexFunc(c.sites[1:], missing)
		if i >= 0 {
			c.add(coordinator, c.sites[1+i])
		}
		return i < 0
	})
	c.runOperator()
}

// storm strikes the groups and the links between them for d.
func (c *cluster) storm(d time.Duration) {
	w := c.w
	c.calmAt = w.Now() + d
	for _, s := range c.sites {
		s.g.calmAt = c.calmAt
	}
	for pace := sim.Pick(w, 1, 2, 4) * int(time.Second); w.Now() < c.calmAt; {
		c.strike(sim.Pick(w, c.sites...))
		w.Advance(min(w.UpTo(time.Duration(pace)), c.calmAt-w.Now()))
	}
	for _, s := range c.sites {
		s.g.endStorm()
	}
}

// strikeSoon may strike right after a step of a move. Random times would rarely hit these moments.
func (c *cluster) strikeSoon(s *site) {
	if w := c.w; w.OneIn(4) {
		w.After(w.UpTo(10*time.Millisecond), func() { c.strike(sim.Pick(w, s, sim.Pick(w, c.sites...))) })
	}
}

func (c *cluster) strike(s *site) {
	w, g := c.w, s.g
	if w.Now() >= c.calmAt {
		return
	}
	d := g.lasting(w.UpTo(4 * time.Second))
	m := sim.Pick(w, g.listed()...)
	if leader := g.leader(); leader != nil && !w.OneIn(4) {
		m = leader
	}
	switch w.Intn(8) {
	case 0:
		c.cutOff(s, d)
	case 1:
		c.apartUntil[s.index][w.Intn(len(c.sites))] = w.Now() + d
	case 2:
		c.slowUntil = w.Now() + d
	case 3, 4:
		g.strike(&faults[w.Intn(len(faults))], m)
	default:
		g.strike(&singleFaults[w.Intn(len(singleFaults))], m)
	}
}

// await lets time pass until a condition holds.
func (c *cluster) await(broken sim.Invariant, what string, holds func() bool) {
	for end := c.w.Now() + 4*waitLimit; !holds(); c.w.Advance(quorum.Beat) {
		if c.w.Now() >= end {
			c.w.Failf(broken, "waited in vain for %s\n%s", what, c.describe())
		}
	}
}

func (c *cluster) describe() (text string) {
	for _, s := range c.sites {
		text += fmt.Sprintf("%v, led by %v: %s\n", s, s.g.leader(), s.committed.record.Encode())
	}
	return text
}

// loseGroup destroys a majority of a group's disks, or all of them.
func (c *cluster) loseGroup(s *site) {
	w, g := c.w, s.g
	g.awaitHealth()
	members := g.members()
	if w.OneIn(2) { // the other shards learn of it late
		c.cutOff(sim.Pick(w, c.sites...), w.UpTo(8*time.Second))
	}
	if len(members) < 3 || w.OneIn(4) {
		c.replaceGroup(s)
		return
	}
	survivor, histories := sim.Pick(w, members...), len(g.oracle.histories)
	lag := sim.Pick(w, 1, w.UpTo(6*time.Second), 3*time.Second)
	g.net.isolate(survivor, lag)
	w.Advance(lag)
	for _, m := range g.others(survivor) {
		m.wipe(w.UpTo(g.set.timeout))
	}
	g.await(converges, waitLimit, "the recovery", func() bool {
		if p := survivor.proc; p != nil && !p.data.recovering && len(g.oracle.histories) == histories {
			g.operator.recover(p)
		}
		return len(g.oracle.histories) > histories
	})
}

// replaceGroup starts an empty group in place of one that is lost for good. Some other shard has to know the cluster.
func (c *cluster) replaceGroup(s *site) {
	isWitness := func(o *site) bool {
		r := o.committed.record
		return o != s && r.Shard != 0 && !r.Served().Empty()
	}
	if !slices.ContainsFunc(c.sites, isWitness) {
		return
	}
	c.w.Logf("=== %v is lost for good", s)
	for _, m := range s.g.machines {
		m.retired = true
		m.kill(0)
	}
	s.forgetPromises()
	listed := s.g.listed()
	s.foundGroup(listed[len(listed)-1].index + 1) // at all of the old addresses
}

// isSettled reports whether all shards have the coordinator's map, exactly their slots, and no other keys.
func (c *cluster) isSettled() bool {
	coordinator := c.sites[0].committed.record.Map
	if coordinator == nil || coordinator.Pending() > 0 || coordinator.Move.Number != 0 {
		return false
	}
	var served shards.SlotSet
	for _, s := range c.sites {
		r := s.committed.record
		if r.Map != nil && s.committed.hasKeys(hashslot.All().Without(r.Served())) {
			return false
		}
		place := coordinator.Shard(r.Shard)
		isInPlace := place != nil && place.State == shards.Active && place.Slots == *r.Served()
		if r.Shard != 0 && (!isInPlace || r.Map.Version != coordinator.Version || r.Recovered) {
			return false
		}
		served = *served.Union(r.Served())
	}
	return served.Len() == hashslot.Slots
}

// loseCoordinator cuts the coordinator off for good. All slots of the others have to be served, also those of a move
// between them.
func (c *cluster) loseCoordinator() {
	c.await(clusterSettles, "a coordinator that knows all shards", c.isSettled)
	c.isAtRest = false
	c.w.Advance(c.w.UpTo(5 * time.Second))
	c.isAtRest = true
	c.cutOff(c.sites[0], forever)
	c.w.Advance(2 * time.Second)
	if leader := sim.Pick(c.w, c.sites[1:]...).g.leader(); leader != nil {
		leader.kill(time.Second)
	}
	begin := c.w.Now()
	c.await(servesHomeless, "answers about all slots of the other shards", func() bool {
		for slot, number := range usedSlots {
			involvesCoordinator := func(s *site) bool {
				step := &s.committed.record.Step
				return step.Slots.Has(number) &&
					(step.Source == shards.Coordinator || step.Target == shards.Coordinator)
			}
			isCoordinators := c.sites[0].committed.serves(slot) || slices.ContainsFunc(c.sites, involvesCoordinator)
			if !isCoordinators && c.answeredAt[slot] <= begin {
				return false
			}
		}
		return true
	})
	c.reached["served without the coordinator"]++
}

func (c *cluster) play() {
	w := c.w
	c.begin()
	c.storm(sim.Pick[time.Duration](w, 3, 6, 12) * time.Second)
	for range sim.Pick(w, 0, 0, 1, 1, 2) {
		c.loseGroup(sim.Pick(w, c.sites...))
		w.Advance(w.UpTo(3 * time.Second))
	}
	c.isAtRest = true
	c.await(clusterSettles, "a settled cluster", c.isSettled)
	if w.OneIn(4) {
		c.loseCoordinator()
	}
}

// shardSituations are what the default seeds must reach, or they prove too little. Each is part of an event's name.
var shardSituations = []string{
	"importing", "ready", "owned", "dropped", "released", "cancelled", "answer about a slot", "flush refused",
	"add", "remove", "assign", "replace", "has joined", "is removed from", "recovered with a loss",
	"recovered without a loss", "goes on from version", "has admitted this group", "served without the coordinator",
	"Took back the slots",
}

func TestShards(t *testing.T) {
	reached := map[string]int{}
	seeds := sim.Explore(t, func(w *sim.World) { newCluster(w, reached).play() })
	for _, situation := range shardSituations {
		times := reached[situation]
		for event, count := range reached {
			if reached[situation] == 0 && strings.Contains(event, situation) {
				times += count
			}
		}
		t.Logf("%8d %s", times, situation)
		if times == 0 && seeds >= sim.DefaultSeeds {
			t.Errorf("no seed has reached %q", situation)
		}
	}
}

func TestControlsOfTheShards(t *testing.T) {
	testkit.Long(t, "it plays up to a thousand seeds for each control")
	for name, c := range map[string]struct {
		flaws shardFlaws
		want  sim.Invariant
	}{
		"serve by the map":                  {shardFlaws{servesByMap: true}, oneOwner},
		"reply before the commit":           {shardFlaws{tellsBeforeCommit: true}, oneOwner},
		"own after a timeout":               {shardFlaws{afterTimeout: shards.Released}, oneOwner},
		"drop after a timeout":              {shardFlaws{afterTimeout: shards.Cancelled}, clusterSettles},
		"release on another stream's READY": {shardFlaws{trustsAnyReady: true}, keepsSlotData},
		"release after CANCEL":              {shardFlaws{releasesAfterCancel: true}, keepsSlotData},
		"expire during the hold":            {shardFlaws{expiresDuringHold: true}, keepsSlotData},
		"flush a ready copy":                {shardFlaws{flushesReadyCopy: true}, keepsSlotData},
		"omit the record from snapshots":    {shardFlaws{snapshotsLackRecord: true}, keepsSlotData},
		"serve at once after RECOVER":       {shardFlaws{servesAfterRecovery: true}, oneOwner},
	} {
		t.Run(name, func(t *testing.T) {
			sim.ControlUpTo(t, 1000, c.want, func(w *sim.World) {
				cluster := newCluster(w, map[string]int{})
				cluster.flaws = c.flaws
				cluster.play()
			})
		})
	}
}
