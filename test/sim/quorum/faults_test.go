package quorum

import (
	"slices"
	"time"

	"sigrun/test/sim"
)

// fault strikes around a machine, for d.
type fault struct {
	name   string
	weight int
	inject func(g *group, m *machine, d time.Duration)
}

// singleFaults harm only one machine, so a group of three must go on while they last.
var singleFaults = []fault{
	{"a process is killed", 3, func(_ *group, m *machine, d time.Duration) { m.kill(d) }},
	{"a process is paused", 3, func(_ *group, m *machine, d time.Duration) { m.pause(d) }},
	{"a machine loses power", 2, func(_ *group, m *machine, d time.Duration) { m.cutPower(d) }},
	{"a machine is cut off", 3, func(g *group, m *machine, d time.Duration) { g.net.isolate(m, d) }},
	{"a firewall refuses", 2, func(g *group, m *machine, d time.Duration) { g.net.reject(m, d) }},
	{"a machine hears but is not heard", 1, func(g *group, m *machine, d time.Duration) {
		for _, other := range g.others(m) {
			g.net.cut(m, other, d)
		}
	}},
	{"a machine is heard but hears nothing", 1, func(g *group, m *machine, d time.Duration) {
		for _, other := range g.others(m) {
			g.net.cut(other, m, d)
		}
	}},
	{"a route fails", 1, func(g *group, m *machine, d time.Duration) { g.net.cut(m, sim.Pick(g.w, g.listed()...), d) }},
	{"a machine's large packets are lost", 1, func(g *group, m *machine, d time.Duration) { g.net.narrow(m, d) }},
	{"large packets do not reach a machine", 1, func(g *group, m *machine, d time.Duration) {
		g.net.narrowTowards(m, d)
	}},
	{"a disk hangs", 2, func(g *group, m *machine, d time.Duration) { m.disk.hangUntil = g.w.Now() + d }},
	{"a disk is full", 1, (*group).fillDisk},
	{"a clock is wrong", 1, func(g *group, m *machine, d time.Duration) {
		m.wallOffset = sim.Pick(g.w, time.Hour, -time.Hour)
		g.w.After(d, func() { m.wallOffset = 0 })
	}},
	{"a local client's script runs on and on", 1, func(g *group, m *machine, d time.Duration) {
		if p := m.proc; p != nil && p.data.visible {
			p.data.heldUntil = g.w.Now() + d
		}
	}},
}

var faults = slices.Concat(singleFaults, []fault{
	{"all machines lose power", 1, (*group).blackOut},
	{"a crash is coming", 4, (*group).crashAmidWrites},
	{"a leader that gets only reads is cut off", 2, (*group).cutOffReaders},
	{"the network splits", 1, (*group).split},
	{"some routes fail one way", 2, func(g *group, _ *machine, d time.Duration) {
		g.someLinks(3, func(from, to *machine) { g.net.cut(from, to, d) })
	}},
	{"links are erratic", 3, func(g *group, _ *machine, d time.Duration) {
		g.someLinks(1+g.w.Intn(2), func(from, to *machine) { g.net.link(from, to).erraticUntil = g.w.Now() + d })
	}},
	{"a machine's entries are lost", 1, func(g *group, m *machine, d time.Duration) { g.net.blockEntries(m, d) }},
	{"addresses move, and names lag", 3, (*group).moveSomeAddresses},
	{"disks are slow", 2, func(g *group, _ *machine, d time.Duration) {
		for range 3 {
			sim.Pick(g.w, g.listed()...).disk.slowUntil = g.w.Now() + d
		}
	}},
	{"two disks are full", 1, func(g *group, m *machine, d time.Duration) {
		g.fillDisk(m, d)
		g.fillDisk(sim.Pick(g.w, g.listed()...), d)
	}},
	{"disks are destroyed", 5, (*group).destroyMinority},
	{"the only other copy is destroyed", 4, (*group).destroyOnlyCopy},
	{"an operator adds a member", 2, request((*operator).add)},
	{"an operator removes a member", 2, request((*operator).remove)},
	{"an operator shares a setting", 3, request((*operator).share)},
	{"an operator asks for a handover", 4, request((*operator).handOver)},
	{"an operator changes a priority", 1, (*group).drawPriority},
	{"an operator asks for a snapshot", 1, request((*operator).askForSnapshot)},
})

// request makes a fault of an operator's request. Most go to the leader.
func request(ask func(*operator, *process)) func(*group, *machine, time.Duration) {
	return func(g *group, m *machine, _ time.Duration) {
		if leader := g.leader(); leader != nil && !g.w.OneIn(4) {
			m = leader
		}
		if m.proc != nil {
			ask(&g.operator, m.proc)
		}
	}
}

// storm strikes with random faults for d. They have all ended when it returns.
func (g *group) storm(d time.Duration) {
	w := g.w
	g.calmAt = w.Now() + d
	var choices []*fault
	for i := range faults {
		// Some kinds are left out, so that the others meet more often.
		choices = append(choices, slices.Repeat([]*fault{&faults[i]}, faults[i].weight*w.Intn(3))...)
	}
	oneIn := sim.Pick(w, 4, 10, 40)
	g.onEvent = func(m *machine, _ string) { // random times would rarely hit these moments
		if w.OneIn(oneIn) {
			w.After(w.UpTo(20*time.Millisecond), func() { g.strike(sim.Pick(w, choices...), m) })
		}
	}
	for pace := sim.Pick[time.Duration](w, 1, 2, 3, 5) * g.set.timeout; w.Now() < g.calmAt; {
		m := sim.Pick(w, g.listed()...)
		if leader := g.leader(); leader != nil && w.OneIn(3) {
			m = leader
		}
		g.strike(sim.Pick(w, choices...), m)
		w.Advance(min(w.UpTo(pace), g.calmAt-w.Now()))
	}
	g.endStorm()
}

func (g *group) endStorm() {
	g.onEvent = nil
	for _, m := range g.machines {
		m.disk.strike = nil
		if m.disk.damaged { // a start looks at all files
			m.kill(0)
		}
	}
}

func (g *group) strike(f *fault, m *machine) {
	if g.w.Now() < g.calmAt {
		d := g.lasting(sim.Pick(g.w, g.w.UpTo(4*g.set.timeout), 3*g.set.timeout-g.w.UpTo(2*g.set.timeout)))
		g.w.Logf("=== %s: %v, %v", f.name, m, d)
		f.inject(g, m, d)
	}
}

// lasting shortens a duration so that it ends with the storm.
func (g *group) lasting(d time.Duration) time.Duration { return max(min(d, g.calmAt-g.w.Now()), 0) }

func (g *group) someLinks(oneIn int, harm func(from, to *machine)) {
	for _, from := range g.listed() {
		for _, to := range g.others(from) {
			if g.w.OneIn(oneIn) {
				harm(from, to)
			}
		}
	}
}

func (g *group) split(_ *machine, d time.Duration) {
	sides := g.w.Intn(1 << maxMachines)
	g.someLinks(1, func(from, to *machine) {
		if sides>>from.index&1 != sides>>to.index&1 {
			g.net.cut(from, to, d)
		}
	})
}

// cutOffReaders leaves a leader nothing but its lease to tell that its data have become old.
func (g *group) cutOffReaders(_ *machine, d time.Duration) {
	m := g.leader()
	if m == nil {
		return
	}
	sim.Pick(g.w, g.net.reject, g.net.isolate)(m, d)
	m.onlyReadsUntil = g.w.Now() + d
	for at := time.Duration(0); at < min(d, 2*g.set.timeout); at += g.set.timeout / 6 {
		m.proc.after(at, m.proc.data.serve)
	}
}

func (g *group) fillDisk(m *machine, d time.Duration) {
	m.disk.fullUntil, m.disk.copiesOnWrite = g.w.Now()+d, g.w.OneIn(2)
}

func (g *group) blackOut(_ *machine, d time.Duration) {
	for _, m := range g.listed() {
		m.cutPower(g.lasting(g.w.UpTo(d + 1)))
	}
}

// crashAmidWrites ends a process between two of its next file operations.
func (g *group) crashAmidWrites(m *machine, d time.Duration) {
	crash := sim.Pick(g.w, m.kill, m.cutPower, m.cutPower, func(d time.Duration) { g.blackOut(m, d) })
	m.disk.strikeIn(g.w.Intn(16), func() { crash(g.lasting(d)) })
}

// mayDestroy reports whether the group can lose a minority of its disks now.
func (g *group) mayDestroy() bool {
	return g.operator.allDisksSound() && g.operator.seatsSettled() && g.healthy() && len(g.members()) >= 3
}

func (g *group) destroyMinority(m *machine, d time.Duration) {
	if !g.mayDestroy() {
		return
	}
	members := g.members()
	g.destroy(m, d)
	if other := sim.Pick(g.w, members...); len(members) == 5 && other != m {
		g.destroy(other, d)
	}
}

// destroyOnlyCopy lets one follower fall behind. Then it destroys the disk of another, and takes the leader away. The
// two that remain must not go on without it.
func (g *group) destroyOnlyCopy(_ *machine, _ time.Duration) {
	if !g.mayDestroy() {
		return
	}
	leader := g.leader()
	followers := slices.DeleteFunc(g.members(), func(m *machine) bool { return m == leader })
	first := g.w.Intn(len(followers))
	behind, victim := followers[first], followers[(first+1)%len(followers)]
	delay := g.lasting(g.set.timeout / 2)
	g.net.isolate(behind, delay)
	g.destroyAfter(delay, func() {
		g.destroy(victim, g.lasting(g.w.UpTo(100*time.Millisecond)))
		if victim.disk.damaged {
			victim.kill(0)
		}
		leader.kill(g.lasting(3 * g.set.timeout))
	})
	for p, at := leader.proc, delay/8; at < delay; at += delay/4 + 1 {
		p.after(at, p.data.serve)
	}
}

// destroyAfter keeps other losses away until destroy has run.
func (g *group) destroyAfter(d time.Duration, destroy func()) {
	g.operator.lostDisk, g.operator.lossPlanned = true, true
	g.w.After(d, func() {
		g.operator.lossPlanned = false
		if g.w.Now() < g.calmAt {
			destroy()
		}
	})
}

// destroy wipes or damages a disk. A process may well go on for a while with damaged files.
func (g *group) destroy(m *machine, d time.Duration) {
	p := m.proc
	g.operator.lostDisk = true
	if p != nil {
		check(p.log.Upkeep())
	}
	markCoversAll := p != nil && !p.dead && !p.log.NeedsUpkeep() && p.log.Snapshot().Index != 0
	if !markCoversAll || g.w.OneIn(3) {
		m.wipe(d)
		return
	}
	g.note(m, m.disk.damage(g.w))
	if g.w.OneIn(2) {
		sim.Pick(g.w, m.kill, m.cutPower)(d)
	}
}
