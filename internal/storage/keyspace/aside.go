package keyspace

import (
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// An owner that takes long steps aside: it unlocks its gate, but keeps its shards. Its loop can
// then go on under a sibling of the gate, and those who only look can take all gates.
//
//	        AllowPreemption               Preempt, or a long wait for a shard
//	present ───────────────▶ preemptible ───────────────▶ aside
//	   ▲ └───────────────────────┼────── StepAside ───────▶ │
//	   └──────── Resume ─────────┴──────────────────────────┘
//
// An owner with some shards takes a pass first. That is a lock which a global Txn must take too,
// so none can begin. The owner keeps it until it next unlocks its gate.
//
// A global Txn lends the gates of the loops instead, and keeps the others. It also locks each
// shard, so that the loops find them stalled.
//
// An owner that is not present touches only its own state and what its shards protect.

// States of a Gate's owner. A positive state is a preemptible section.
const (
	present = 0
	aside   = -1
)

// AllowPreemption begins a section in which any goroutine may make the owner step aside. since is
// a positive time, which the gate only keeps for PreemptibleSince. The owner is present.
func (l *Locks) AllowPreemption(since int64) {
	g := l.gate
	g.holds = l.shardSet
	g.state.Store(since)
}

// PreemptibleSince returns the argument of AllowPreemption, or 0 outside of such a section. Any
// goroutine may call it.
func (g *Gate) PreemptibleSince() int64 { return max(g.state.Load(), 0) }

// Preempt makes the owner step aside if it is still in the section that began at since. Any
// goroutine may call it.
func (g *Gate) Preempt(since int64) {
	if since > 0 && g.state.CompareAndSwap(since, aside) {
		g.leave(Working)
	}
}

// Manner is how an owner steps aside.
type Manner uint8

const (
	// Working means that the owner goes on using its shards.
	Working Manner = iota
	// InSlices is for an owner that has no shard locked, and calls BetweenSlices from now on. A
	// global Txn waits for the end of a slice.
	InSlices
	// Idle is for a global Txn that touches no shard until Resume. The loops may lock shards
	// meanwhile, but must not read or change data, because the Txn is unfinished.
	Idle
)

// StepAside is Preempt by the owner itself, which is present.
func (l *Locks) StepAside(how Manner) {
	g := l.gate
	g.holds, g.inSlices = l.shardSet, how == InSlices
	g.state.Store(aside)
	g.leave(how)
}

// leave unlocks the gate of an owner that steps aside.
func (g *Gate) leave(how Manner) {
	gs := g.gates
	if g.Preempted != nil {
		g.Preempted(g.holds.all)
	}
	if g.holds.all {
		gs.lend(how)
		return
	}
	g.takePass()
	if how != InSlices {
		g.pass.MarkStalled()
	}
	for i := range g.holds.indexes {
		gs.ks.shards[i].mu.MarkStalled()
	}
	g.mu.Unlock()
}

// Aside reports whether the owner has stepped aside.
func (l *Locks) Aside() bool { return l.gate.state.Load() == aside }

// EndPreemption ends a preemptible section, and reports whether the owner is present. Unlike Resume
// it never waits. since is what PreemptibleSince would have returned.
func (l *Locks) EndPreemption() (since int64, isPresent bool) { return l.gate.endPreemption() }

func (g *Gate) endPreemption() (since int64, isPresent bool) {
	since = g.state.Load()
	if since == present || since != aside && g.state.CompareAndSwap(since, present) {
		return since, true
	}
	return 0, false
}

// Resume makes the owner present. If it has stepped aside, it waits for its gate. It must hold no
// lock then that another owner may wait for, other than shards.
func (l *Locks) Resume() {
	g := l.gate
	if _, isPresent := g.endPreemption(); isPresent {
		return
	}
	if l.all {
		lockAll(g.gates.loops)
		g.gates.recordHolder(l)
	} else {
		g.mu.Lock()
	}
	g.inSlices = false
	g.state.Store(present)
}

// Wanted reports whether somebody waits for a gate that the owner would unlock by stepping aside.
// The owner is present.
func (l *Locks) Wanted() bool {
	if l.all {
		return slices.ContainsFunc(l.gate.gates.loops, (*thread.Mutex).Wanted)
	}
	return l.gate.mu.Wanted()
}

// InSlices reports whether the owner has stepped aside in that manner.
func (l *Locks) InSlices() bool { return l.gate.inSlices }

// BetweenSlices calls pause while global Txns may run, and tells it whether one is waiting. The
// owner is InSlices, and has no shard locked.
func (l *Locks) BetweenSlices(pause func(wanted bool)) {
	invariant.Assert(l.InSlices() && !l.open, "a slice ends while its owner is present or has shards")
	pass := l.gate.pass
	wanted := pass.Wanted()
	pass.Unlock()
	pause(wanted)
	pass.Lock()
}

// lockShard locks sh. If that takes long, the owner steps aside meanwhile.
func (g *Gate) lockShard(sh *shard) {
	if !sh.mu.TryLock() {
		g.awaitShard(sh)
	}
}

func (g *Gate) awaitShard(sh *shard) {
	if !sh.mu.LockUnlessStalled().Exists() {
		return
	}
	g.Preempt(g.PreemptibleSince())
	if g.inSlices && g.Waiting != nil {
		g.Waiting()
	}
	if g.state.Load() == aside || g.gates.excluded {
		sh.mu.Lock()
		return
	}
	// The holder of the shard may need this gate to finish.
	g.takePass()
	g.pass.MarkStalled()
	g.mu.Unlock()
	sh.mu.Lock()
	g.mu.Lock()
}

// takePass gives the owner a pass, unless it has one. Each is new, because a global Txn may lock an
// old one at any time.
func (g *Gate) takePass() {
	if g.pass != nil {
		return
	}
	gs := g.gates
	pass := new(thread.Mutex)
	pass.Lock()
	g.pass = pass
	gs.passMu.Lock()
	defer gs.passMu.Unlock()
	gs.passes = append(gs.passes, pass)
	gs.passCount.Add(1)
}

func (g *Gate) returnPass() {
	gs, pass := g.gates, g.pass
	g.pass = nil
	gs.passMu.Lock()
	gs.passes = slices.DeleteFunc(gs.passes, func(m *thread.Mutex) bool { return m == pass })
	gs.passCount.Add(-1)
	gs.passMu.Unlock()
	pass.Unlock()
}

// takePasses locks the passes of all owners that are aside, or none if one of them is stalled.
func (gs *Gates) takePasses() event.Event {
	if gs.passCount.Load() == 0 {
		return event.Event{}
	}
	gs.passMu.Lock()
	passes := slices.Clone(gs.passes)
	gs.passMu.Unlock()
	for _, pass := range passes {
		if stall := pass.LockUnlessStalled(); stall.Exists() {
			gs.givePasses()
			return stall
		}
		gs.taken = append(gs.taken, pass)
	}
	return event.Event{}
}

// hasAllPasses reports whether nobody has stepped aside since takePasses. All gates are taken.
func (gs *Gates) hasAllPasses() bool {
	if gs.passCount.Load() == 0 {
		return true
	}
	gs.passMu.Lock()
	defer gs.passMu.Unlock()
	return !slices.ContainsFunc(gs.passes, func(m *thread.Mutex) bool { return !slices.Contains(gs.taken, m) })
}

func (gs *Gates) givePasses() {
	if len(gs.taken) > 0 {
		unlockAll(gs.taken)
		gs.taken = nil
	}
}

// Slow reports whether a slow command may be keeping global Txns waiting. Any goroutine may call it.
func (gs *Gates) Slow() bool { return gs.passCount.Load() > 0 || gs.lent.Load() }

// shardStall returns the stall of a shard whose holder has stepped aside, if there is one.
func (gs *Gates) shardStall() event.Event {
	if !gs.Slow() {
		return event.Event{}
	}
	for _, sh := range gs.ks.shards {
		if stall := sh.mu.Stall(); stall.Exists() {
			return stall
		}
	}
	return event.Event{}
}

// GlobalStall returns the stall of a global Txn that has lent the gates of the loops.
func (gs *Gates) GlobalStall() event.Event { return gs.global.Stall() }

// lend unlocks the gates of the loops for the global Txn.
func (gs *Gates) lend(how Manner) {
	if !gs.lent.Swap(true) {
		gs.global.MarkStalled()
		gs.notifyLent()
	}
	gs.setFenced(how != Idle)
	if how == Idle {
		gs.recordHolder(nil)
	}
	unlockAll(gs.loops)
}

func (gs *Gates) endLending() {
	gs.setFenced(false)
	gs.lent.Store(false)
	gs.notifyLent()
}

func (gs *Gates) notifyLent() {
	if gs.Lent != nil {
		gs.Lent(gs.lent.Load())
	}
}

// setFenced locks or unlocks each shard. All gates are taken, so nobody else holds one.
func (gs *Gates) setFenced(on bool) {
	if gs.fenced == on {
		return
	}
	gs.fenced = on
	for _, sh := range gs.ks.shards {
		if on {
			sh.mu.Lock()
			sh.mu.MarkStalled()
		} else {
			sh.mu.Unlock()
		}
	}
}
