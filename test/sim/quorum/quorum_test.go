package quorum

import (
	"bytes"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
	"sigrun/test/sim"
)

const defaultSeeds = 300

// waitLimit is the limit for what has no promised time.
const waitLimit = 15 * time.Second

func TestMain(m *testing.M) {
	debug.SetGCPercent(1600) // a run keeps little, but each message is garbage soon
	m.Run()
}

func randomGroup(w *sim.World) *group {
	g := newGroup(w, randomSettings(w))
	if g.set.size > 1 && w.OneIn(3) {
		sim.Pick(w, g.listed()...).flaky = true
	}
	if w.OneIn(3) {
		g.set.probation = sim.Pick[time.Duration](w, 1, 4, 10) * quorum.Beat // short, so that handovers meet faults
		for _, m := range g.machines {
			g.drawPriority(m, 0)
		}
	}
	return g
}

func (g *group) play() {
	w := g.w
	g.start()
	if !w.OneIn(4) { // or else the faults strike the founding too
		g.awaitHealth()
	}
	g.storm(sim.Pick[time.Duration](w, 4, 12, 24, 40) * g.set.timeout)
	if g.oracle.hasServed() {
		g.awaitWrite(resumes, 5*g.set.timeout)
	}
	g.awaitPreferredLeader()
	g.converge()
	switch w.Intn(9) {
	case 0:
		g.rest()
	case 1, 2:
		g.handOverAsPlanned()
	case 3:
		sim.Pick(w, g.loseMajority, g.recoverInAbsence)()
	case 4, 5:
		g.bearOneFault()
	case 6:
		g.rotEverywhere()
	default:
		g.loseOnlyCopy()
	}
}

// loseOnlyCopy plays a fault whose steps the others would mostly disturb.
func (g *group) loseOnlyCopy() {
	g.calmAt = g.w.Now() + 4*g.set.timeout
	g.destroyOnlyCopy(nil, 0)
	g.w.Advance(g.calmAt - g.w.Now())
	g.converge()
}

// bearOneFault ends the run with a fault that lasts.
func (g *group) bearOneFault() {
	w, members := g.w, g.members()
	if len(members) < 3 {
		return
	}
	f, m := sim.Pick(w, singleFaults...), sim.Pick(w, g.leader(), sim.Pick(w, members...))
	w.Logf("=== %s: %v, for good", f.name, m)
	f.inject(g, m, forever)
	for range 2 {
		g.awaitWrite(bearsOneFault, 5*g.set.timeout)
		w.Advance(w.UpTo(4 * g.set.timeout))
	}
}

func (g *group) awaitHealth() { g.await(converges, waitLimit, "a healthy group", g.healthy) }

// awaitWrite waits for the reply to a write that arrives from now on, and returns how long that took.
func (g *group) awaitWrite(broken sim.Invariant, limit time.Duration) time.Duration {
	begin := g.w.Now()
	g.await(broken, limit, "a write", func() bool {
		if leader := g.leader(); leader != nil && len(leader.proc.data.held) == 0 {
			leader.proc.after(0, leader.proc.data.serve)
		}
		return g.oracle.lastWrite > begin
	})
	return g.w.Now() - begin
}

// converge stops the clients until all members agree.
func (g *group) converge() {
	g.awaitHealth()
	g.idle = true
	g.await(converges, waitLimit, "equal data", g.agrees)
	g.idle = false
	leader := g.leader().proc
	g.operator.checkSeats(leader, leader.data.term)
}

func (g *group) agrees() bool {
	membersMayChange := slices.ContainsFunc(g.machines, func(m *machine) bool { return m.seat.asking != nil })
	if membersMayChange || !g.healthy() {
		return false
	}
	leader := &g.leader().proc.data
	differs := func(m *machine) bool {
		k := &m.proc.data
		same := bytes.Equal(k.bytes, leader.bytes) && slices.Equal(k.settings(), leader.settings())
		usable := !k.dirty && k.job == nil && (k == leader || k.visible)
		return !same || !usable || !isWell(m.proc.node.Status())
	}
	return leader.released == leader.offset() && !slices.ContainsFunc(g.members(), differs)
}

func (k *keyspace) settings() []string {
	if k.shared == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(k.shared.Settings))
}

// rest lets the members finish what they have put off, and then watches the disks.
func (g *group) rest() {
	changes := func() (sum int) {
		for _, m := range g.machines {
			sum += m.disk.changes
		}
		return sum
	}
	g.idle = true
	const retryOfSnapshot, twoCompactions = 8, 4 // in timeouts
	g.w.Advance((retryOfSnapshot+twoCompactions)*g.set.timeout + 2*time.Second)
	before := changes()
	g.w.Advance(1500 * time.Millisecond)
	if after := changes(); after != before {
		g.w.Failf(restsWhenIdle, "there were %d file operations", after-before)
	}
	g.idle = false
	g.reached["idle time"]++
}

// handOverAsPlanned returns the time until the successor has answered a write.
func (g *group) handOverAsPlanned() time.Duration {
	if len(g.members()) == 1 {
		return 0
	}
	g.net.outlastStalls()
	g.awaitWrite(resumes, 5*g.set.timeout)
	g.awaitHealth()
	p, begin := g.leader().proc, g.w.Now()
	fences := g.reached["fenced"]
	p.after(0, p.data.serve)
	if err := g.request(p, func(done func(error)) { p.node.HandOver(quorum.Addr{}, done, nil) }); err != nil {
		g.w.Failf(answersAll, "%v refuses to hand over: %v", p.m, err)
	}
	g.await(answersAll, 2*g.set.timeout, "a successor", func() bool { return g.leader() != nil && g.leader() != p.m })
	if len(p.data.held) > 0 || g.reached["fenced"] != fences {
		g.w.Failf(answersAll, "%v has dropped its connections", p.m)
	}
	g.awaitWrite(resumes, g.set.timeout)
	return g.w.Now() - begin
}

// request calls a node, and waits for its answer.
func (g *group) request(p *process, ask func(done func(error))) (answer error) {
	answered := false
	p.ask(func() { ask(func(err error) { answer, answered = err, true }) })
	g.await(keepsContract, 5*g.set.timeout, "an answer", func() bool { return answered })
	return answer
}

// loseMajority wipes all disks but one. The group has to stop until an operator recovers it from that one.
func (g *group) loseMajority() {
	w, members := g.w, g.members()
	if len(members) == 1 {
		return
	}
	g.awaitWrite(resumes, 5*g.set.timeout)
	survivor := sim.Pick(w, members...)
	for _, m := range g.others(survivor) {
		m.wipe(w.UpTo(g.set.timeout))
	}
	lostAt := w.Now()
	w.Advance(4 * g.set.timeout)
	if g.oracle.lastWrite > lostAt {
		w.Failf(needsMajority, "a write was answered")
	}
	if w.OneIn(2) {
		survivor.disk.strikeIn(w.Intn(20), func() { sim.Pick(w, survivor.kill, survivor.cutPower)(0) })
	}
	g.await(converges, waitLimit, "the recovery", func() bool {
		if p := survivor.proc; p != nil && !p.data.recovering && len(g.oracle.histories) == 1 {
			g.operator.recover(p)
		}
		return len(g.oracle.histories) == 2
	})
	survivor.disk.strike = nil
	g.awaitWrite(converges, waitLimit)
	g.converge()
}

// situations are what the default seeds must reach besides loggedEvents, or they prove too little.
var situations = []string{
	"snapshot named", "kept writes that were committed later", "stopped with half a script", "recovered", "idle time",
	"resigned with all answered", "skipped the wait for the lease", "entry that ends within a unit",
	"read under the lease", "read behind a PING", "writes held for the followers", "writes refused for full disks",
	"write in the step that deposes", "member added", "member removed", "setting shared",
	"crash amid file operations", "disk wiped", "bit flipped", "file cut", "file removed", "addresses moved",
}

func TestGroups(t *testing.T) {
	reached := map[string]int{}
	seeds := sim.ExploreUpTo(t, defaultSeeds, func(w *sim.World) {
		g := randomGroup(w)
		g.reached = reached
		g.play()
	})
	for _, text := range slices.Concat(loggedEvents, situations) {
		t.Logf("%8d %s", reached[text], text)
		if reached[text] == 0 && seeds >= defaultSeeds {
			t.Errorf("no seed has reached %q", text)
		}
	}
}

func TestSeedRepeatsRun(t *testing.T) {
	testkit.Slow(t)
	trace := func(seed uint64) string {
		var b strings.Builder
		sim.Run(seed, &b, func(w *sim.World) {
			g := randomGroup(w)
			g.net.tap = func(from, to *machine, m quorum.Message) {
				w.Logf("%v to %v: %v %d", from, to, m.Raft.GetType(), m.Raft.GetIndex())
			}
			g.play()
		})
		return b.String()
	}
	previous := ""
	for seed := range uint64(8) {
		first := trace(seed)
		if first != trace(seed) || first == previous {
			t.Errorf("seed %d: want the same trace twice, and a different one from the last seed", seed)
		}
		previous = first
	}
}
