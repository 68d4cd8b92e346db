package shardlock

import (
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// The package comment explains why an owner steps aside. These are its states:
//
//	        AllowPreemption               Preempt, or a long wait for a shard
//	present ───────────────▶ preemptible ───────────────▶ aside
//	   ▲ └───────────────────────┼────── StepAside ───────▶ │
//	   └──────── Resume ─────────┴──────────────────────────┘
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
	invariant.Assert(since > 0 && !l.Aside(), "a section begins without a time or without the gate")
	g.holds = l.holding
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
	// global transaction waits for the end of a slice.
	InSlices
	// Idle is for a global transaction that touches no shard until Resume. The loops may lock shards
	// meanwhile, but must not read or change data, because the transaction is unfinished.
	Idle
)

// StepAside is Preempt by the owner itself, which is present.
func (l *Locks) StepAside(how Manner) {
	g := l.gate
	invariant.Assert(g.state.Load() == present, "stepping aside twice, or beside a preemption")
	invariant.Assert(how != InSlices || !l.Held(), "shards are kept across slices")
	g.holds, g.inSlices = l.holding, how == InSlices
	g.state.Store(aside)
	g.leave(how)
}

// leave unlocks the gate of an owner that steps aside.
func (g *Gate) leave(how Manner) {
	gs := g.gates
	if g.Preempted != nil {
		g.Preempted(g.holds.mode == allShards)
	}
	if g.holds.mode == allShards {
		gs.lend(how)
		return
	}
	g.takePass()         // before the gate is free, or a global transaction could begin
	if how != InSlices { // a slice is short enough to wait for
		g.pass.MarkStalled()
	}
	for i := range g.holds.shards().All {
		gs.shards[i].MarkStalled()
	}
	g.mu.Unlock()
}

// Aside reports whether the owner has stepped aside.
func (l *Locks) Aside() bool { return l.gate.state.Load() == aside }

// EndPreemption ends a preemptible section, and reports whether the owner is present. Unlike Resume
// it never waits. since is what PreemptibleSince would have returned.
func (l *Locks) EndPreemption() (since int64, isPresent bool) {
	since = l.gate.state.Load()
	if since == present || since != aside && l.gate.state.CompareAndSwap(since, present) {
		return since, true
	}
	return 0, false
}

// Resume makes the owner present. If it has stepped aside, it waits for its gate. It must hold no
// lock then that another owner may wait for, other than shards.
func (l *Locks) Resume() {
	g := l.gate
	if _, isPresent := l.EndPreemption(); isPresent {
		return
	}
	// If Preempt is still at work on another goroutine, this waits for it too: it unlocks the gate last.
	if l.All() {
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
	if l.All() {
		return slices.ContainsFunc(l.gates.loops, (*thread.Mutex).Wanted)
	}
	return l.gate.mu.Wanted()
}

// InSlices reports whether the owner has stepped aside in that manner.
func (l *Locks) InSlices() bool { return l.gate.inSlices }

// BetweenSlices calls pause while global transactions may run, and tells it whether one is waiting. The
// owner is InSlices, and has no shard locked.
func (l *Locks) BetweenSlices(pause func(wanted bool)) {
	invariant.Assert(l.InSlices() && !l.Held(), "a slice ends while its owner is present or has shards")
	pass := l.gate.pass
	wanted := pass.Wanted()
	pass.Unlock()
	pause(wanted)
	pass.Lock()
}

// lockShard locks the mutex of a shard. If that takes long, the owner does without its gate meanwhile.
func (g *Gate) lockShard(shard *thread.Mutex) {
	invariant.Assert(!invariant.Enabled || !g.gates.Lending(), "waiting for a shard under a lent gate")
	if !shard.LockUnlessStalled().Exists() {
		return
	}
	g.Preempt(g.PreemptibleSince()) // if the owner is in a section, its loop need not wait for the monitor
	if g.inSlices && g.Waiting != nil {
		g.Waiting()
	}
	if g.state.Load() == aside || g.gates.excluded {
		shard.Lock()
		return
	}
	// The holder of the shard may need this gate to finish.
	g.takePass()
	g.pass.MarkStalled()
	g.mu.Unlock()
	shard.Lock()
	g.mu.Lock()
}

// takePass gives the owner a pass, unless it has one. A pass is never reused: a global transaction that has loaded the
// list may still lock an old one, and the owner must not wait for that while it holds its gate.
func (g *Gate) takePass() {
	if g.pass != nil {
		return
	}
	g.pass = new(thread.Mutex)
	g.pass.Lock()
	g.gates.passes.Add(g.pass)
}

// Slow reports whether a slow command may be keeping global transactions waiting. Any goroutine may call it.
func (gs *Gates) Slow() bool { return len(gs.passes.Load()) > 0 || gs.lent.Load() }

// ShardStall returns the stall of a shard whose holder has stepped aside, if there is one.
func (gs *Gates) ShardStall() event.Event {
	if !gs.Slow() {
		return event.Event{}
	}
	for i := range gs.shards {
		if stall := gs.shards[i].Stall(); stall.Exists() {
			return stall
		}
	}
	return event.Event{}
}

// GlobalStall returns the stall of a global transaction that has lent the gates of the loops.
func (gs *Gates) GlobalStall() event.Event { return gs.global.Stall() }

// Lending reports whether an unfinished global transaction has lent the gates of the loops.
func (gs *Gates) Lending() bool { return gs.lent.Load() }

// lend unlocks the gates of the loops for the global transaction.
func (gs *Gates) lend(how Manner) {
	gs.global.MarkStalled()
	gs.setLent(true)
	gs.setFenced(how != Idle)
	if how == Idle {
		gs.recordHolder(nil)
	}
	unlockAll(gs.loops)
}

func (gs *Gates) setLent(on bool) {
	if gs.lent.Load() == on {
		return
	}
	gs.lent.Store(on)
	if gs.Lent != nil {
		gs.Lent(on)
	}
}

// setFenced locks or unlocks each shard. All gates are taken, so nobody else holds one.
func (gs *Gates) setFenced(on bool) {
	if gs.fenced == on {
		return
	}
	gs.fenced = on
	for i := range gs.shards {
		shard := &gs.shards[i]
		if on {
			shard.Lock()
			shard.MarkStalled()
		} else {
			shard.Unlock()
		}
	}
}
