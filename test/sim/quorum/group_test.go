package quorum

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/quorum"
	"sigrun/internal/sys/vfs"
	"sigrun/test/sim"
)

const (
	maxMachines  = 5
	largestCache = 10000 // in bytes
	forever      = 1000 * time.Hour
)

// origin is where the data of a new group come from.
type origin int

const (
	fromNothing origin = iota
	fromFiles
	fromServing
)

// settings is what differs between runs. The sizes are in bytes, and tiny, so that a short run crosses all limits.
type settings struct {
	size          int
	origin        origin
	timeout       time.Duration
	noLease       bool
	entrySize     int
	maxBehind     uint64
	segmentSize   int64
	cacheSize     int
	snapshotEvery int64
	keptLog       int64
	scrubBudget   int64
	syncTime      time.Duration // the longest that a healthy disk takes
	jobTime       time.Duration // the longest that most jobs of the keyspace take; 0 means 10 ms
	clientPause   time.Duration // the longest between two bursts of commands
	busyOneIn     int           // how often an event waits for a later step, which it may share with others
	probation     time.Duration // 0 means the default
}

func plainSettings(size int) settings {
	return settings{
		size: size, timeout: time.Second, entrySize: 64, maxBehind: 1024, segmentSize: 1024, cacheSize: 1024,
		snapshotEvery: 1 << 30, syncTime: 4 * time.Millisecond, clientPause: 100 * time.Millisecond, busyOneIn: 8,
		scrubBudget: 4000,
	}
}

func randomSettings(w *sim.World) settings {
	return settings{
		size:          sim.Pick(w, 1, 2, 3, 3, 3, 3, 3, 3, 4, 5),
		origin:        sim.Pick(w, fromNothing, fromFiles, fromServing),
		timeout:       sim.Pick[time.Duration](w, 500, 500, 500, 1000) * time.Millisecond,
		noLease:       w.OneIn(8),
		entrySize:     sim.Pick(w, 24, 64, 200),
		maxBehind:     sim.Pick[uint64](w, 100, 400, 4000),
		segmentSize:   sim.Pick[int64](w, 400, 1000, 2000),
		cacheSize:     sim.Pick(w, 1, 1000, largestCache),
		snapshotEvery: sim.Pick[int64](w, 200, 800, 3000),
		scrubBudget:   sim.Pick[int64](w, 1000, 4000),
		syncTime:      sim.Pick[time.Duration](w, 1, 10, 40) * time.Millisecond,
		clientPause:   sim.Pick[time.Duration](w, 150, 400, 1200) * time.Millisecond,
		busyOneIn:     sim.Pick(w, 2, 8, 50),
	}
}

// flaws are bugs of the driver, for the controls.
type flaws struct {
	skipsLeaseCheck bool
	keepsHeldOutput bool
	keepsWrongLinks bool
	sendsNoPadding  bool
}

// group is one run: the machines, the network between them, and those who use and watch them.
type group struct {
	w        *sim.World
	set      settings
	flaws    flaws
	machines []*machine // the founding members, and then spare ones
	net      network
	oracle   oracle
	operator operator
	site     *site // nil unless the group is part of a cluster

	calmAt    time.Duration // all random faults end by then
	idle      bool          // the clients send nothing
	poison    []byte        // a unit that no member can apply, or nil
	hasForked bool          // a member has been started from an old copy
	units     int           // how many were written
	events    int           // total number of events on all nodes
	reached   map[string]int
	onEvent   func(m *machine, event string) // may be nil; it must not call a node
}

// newGroup returns a group whose machines have not been started.
func newGroup(w *sim.World, set settings) *group {
	w.Logf("%+v", set)
	g := &group{w: w, set: set, reached: map[string]int{}}
	g.net.g, g.oracle.g, g.operator.g = g, g, g
	for i := range maxMachines {
		name := string(rune('a' + i))
		g.machines = append(g.machines, &machine{
			g: g, index: i, addr: quorum.Addr{Host: name, Port: 6379, LinkPort: 16379},
			disk: disk{mem: vfs.NewMem()}, listed: i < set.size, seat: seat{taken: i < set.size},
		})
	}
	if set.origin != fromNothing {
		g.machines[0].files = g.newUnit()
		g.machines[0].serving = set.origin == fromServing
	}
	g.runClients()
	return g
}

func (g *group) start() {
	for _, m := range g.listed() {
		g.w.After(g.w.UpTo(200*time.Millisecond), m.start)
	}
}

// note counts an event, and puts it into the trace.
func (g *group) note(m *machine, event string) {
	g.w.Logf("%v: %s", m, event)
	g.count(m, event)
}

func (g *group) count(m *machine, event string) {
	g.reached[event]++
	if g.onEvent != nil {
		g.onEvent(m, event)
	}
}

func (g *group) where(holds func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(g.machines), func(m *machine) bool { return !holds(m) })
}

// listed returns the machines that have ever been meant to be members.
func (g *group) listed() []*machine { return g.where(func(m *machine) bool { return m.listed }) }

func (g *group) others(than *machine) []*machine {
	return g.where(func(m *machine) bool { return m.listed && m != than })
}

func (g *group) at(addr quorum.Addr) *machine { return g.machines[addr.Host[0]-'a'] }

// leader returns the machine that runs commands in the latest term that has had any, or nil.
func (g *group) leader() *machine {
	for _, m := range g.machines {
		if m.proc != nil && m.proc.data.leads() && g.oracle.isLatest(&m.proc.data) {
			return m
		}
	}
	return nil
}

// healthy reports whether the leader finds all well, and is right about who its members are.
func (g *group) healthy() bool {
	leader := g.leader()
	if leader == nil {
		return false
	}
	status := leader.proc.node.Status()
	isGone := func(s quorum.MemberStatus) bool { return !s.Voter || g.at(s.Addr).id() != s.ID }
	return isWell(status) && !slices.ContainsFunc(status.Members, isGone)
}

// isWell reports whether a group is ok, or lacks only a third member for that.
func isWell(s quorum.Status) bool {
	if len(s.Members) >= 3 {
		return s.State == quorum.StateOK
	}
	isUnwell := func(m quorum.MemberStatus) bool { return !m.Voter || !m.Up || m.DiskFull || m.ClockError != 0 }
	return s.State == quorum.StateDegraded && !slices.ContainsFunc(s.Members, isUnwell)
}

// members returns the machines that the leader counts as members. There must be a leader.
func (g *group) members() (all []*machine) {
	for _, s := range g.leader().proc.node.Status().Members {
		all = append(all, g.at(s.Addr))
	}
	return all
}

// await lets time pass until a condition holds, and ends the run if that takes longer than limit.
func (g *group) await(broken sim.Invariant, limit time.Duration, what string, holds func() bool) {
	end := g.w.Now() + limit
	for !holds() {
		if g.w.Now() >= end {
			g.w.Failf(broken, "waited %v for %s\n%s", limit, what, g.describe())
		}
		g.w.Advance(min(limit/200, 50*time.Millisecond))
	}
}

func (g *group) describe() (text string) {
	for _, m := range g.listed() {
		if p := m.proc; p == nil {
			text += fmt.Sprintf("%v: down\n", m)
		} else {
			text += fmt.Sprintf("%v: offset %d, %+v, %+v\n", m, p.data.offset(), p.node.Conditions(), p.node.Status())
		}
	}
	return text
}

// machine is a host with a disk, which runs one process at a time.
type machine struct {
	g     *group
	index int
	addr  quorum.Addr
	disk  disk
	proc  *process // nil while none runs
	seat  seat

	listed    bool // included in quorum-members of each process that starts
	retired   bool // nobody starts it
	powerless bool // powered off, so connections time out instead of being refused
	flaky     bool // Apply fails now and then
	priority  int
	files     []byte
	serving   bool // the next process starts as a standalone server
	// onlyReadsUntil keeps writes away. A leader that is cut off would hold all later reads behind them.
	onlyReadsUntil time.Duration

	// These are for the scenarios.
	wallOffset time.Duration // skew of the machine's wall clock
	differs    bool          // the machine has found its data to differ from a leader's
	secret     string
	forked     bool // the machine's history differs from the oracle's
	configure  func(*quorum.Config)
	mayFail    bool
	failure    error
	logged     []string
}

func (m *machine) String() string { return m.g.site.prefix() + m.addr.Host }

// id is the identity of the running process, or 0.
func (m *machine) id() quorum.ID {
	if m.proc == nil {
		return 0
	}
	return m.proc.node.Hello().ID
}

func (m *machine) start() {
	if m.proc == nil && !m.retired {
		m.powerless = false
		m.proc = newProcess(m)
		m.proc.open()
	}
}

// kill ends the process, and starts another after a while. The page cache survives.
func (m *machine) kill(downFor time.Duration) {
	if m.proc != nil {
		m.g.w.Logf("=== %v is killed for %v", m, downFor)
		m.end(m.disk.mem.Clone(), downFor)
		m.g.net.breakLinksTo(m)
	}
}

func (m *machine) cutPower(downFor time.Duration) {
	m.g.w.Logf("=== %v loses power for %v", m, downFor)
	m.powerless = true
	m.end(sim.Pick(m.g.w, m.disk.mem.TornClone, m.disk.mem.CrashClone)(m.g.w.Rand), downFor)
}

// wipe replaces the machine by an empty one.
func (m *machine) wipe(downFor time.Duration) {
	m.g.note(m, "disk wiped")
	m.kill(downFor)
	m.disk.mem, m.files = vfs.NewMem(), nil
}

// end leaves a copy of the files behind. The process may be in the middle of an operation on the original.
func (m *machine) end(files *vfs.Mem, downFor time.Duration) {
	if m.proc != nil {
		m.proc.dead = true
		for _, other := range m.g.machines {
			other.seat.abandon(m.proc)
		}
	}
	m.proc, m.serving, m.disk.mem = nil, false, files
	m.g.w.After(downFor, m.start)
}

func (m *machine) pause(d time.Duration) {
	if p := m.proc; p != nil {
		m.g.w.Logf("=== %v is paused for %v", m, d)
		p.pausedUntil = max(p.pausedUntil, m.g.w.Now()+d)
	}
}
