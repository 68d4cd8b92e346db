package locking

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

// States of a WorkerLock's owner. A positive state is a preemptible section.
const (
	present = 0
	aside   = -1
)

// AllowPreemption begins a section in which any goroutine may make the owner step aside. since is
// a positive time, which the worker lock only keeps for PreemptibleSince. The owner is present.
func (l *Locks) AllowPreemption(since int64) {
	g := l.workerLock
	invariant.Assert(since > 0 && !l.Aside(), "a section begins without a time or without the worker lock")
	g.holds = l.holding
	g.state.Store(since)
}

// PreemptibleSince returns the argument of AllowPreemption, or 0 outside of such a section. Any
// goroutine may call it.
func (g *WorkerLock) PreemptibleSince() int64 { return max(g.state.Load(), 0) }

// Preempt makes the owner step aside if it is still in the section that began at since. Any
// goroutine may call it.
func (g *WorkerLock) Preempt(since int64) {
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
	g := l.workerLock
	invariant.Assert(g.state.Load() == present, "stepping aside twice, or beside a preemption")
	invariant.Assert(how != InSlices || !l.Held(), "shards are kept across slices")
	g.holds, g.inSlices = l.holding, how == InSlices
	g.state.Store(aside)
	g.leave(how)
}

// leave unlocks the worker lock of an owner that steps aside.
func (g *WorkerLock) leave(how Manner) {
	mgr := g.manager
	if g.Preempted != nil {
		g.Preempted(g.holds.mode == allShards)
	}
	if g.holds.mode == allShards {
		mgr.lend(how)
		return
	}
	g.takeDetachedLock() // before the worker lock is free, or a global transaction could begin
	if how != InSlices { // a slice is short enough to wait for
		g.detachedLock.MarkStalled()
	}
	for i := range g.holds.shards().All {
		mgr.shards[i].MarkStalled()
	}
	g.mu.Unlock()
}

// Aside reports whether the owner has stepped aside.
func (l *Locks) Aside() bool { return l.workerLock.state.Load() == aside }

// EndPreemption ends a preemptible section, and reports whether the owner is present. Unlike Resume
// it never waits. since is what PreemptibleSince would have returned.
func (l *Locks) EndPreemption() (since int64, isPresent bool) {
	since = l.workerLock.state.Load()
	if since == present || since != aside && l.workerLock.state.CompareAndSwap(since, present) {
		return since, true
	}
	return 0, false
}

// Resume makes the owner present. If it has stepped aside, it waits for its worker lock. It must hold no
// lock then that another owner may wait for, other than shards.
func (l *Locks) Resume() {
	g := l.workerLock
	if _, isPresent := l.EndPreemption(); isPresent {
		return
	}
	// If Preempt is still at work on another goroutine, this waits for it too: it unlocks the worker lock last.
	if l.All() {
		lockAll(g.manager.loops)
		g.manager.recordHolder(l)
	} else {
		g.mu.Lock()
	}
	g.inSlices = false
	g.state.Store(present)
}

// Wanted reports whether somebody waits for a worker lock that the owner would unlock by stepping aside.
// The owner is present.
func (l *Locks) Wanted() bool {
	if l.All() {
		return slices.ContainsFunc(l.manager.loops, (*thread.Mutex).Wanted)
	}
	return l.workerLock.mu.Wanted()
}

// InSlices reports whether the owner has stepped aside in that manner.
func (l *Locks) InSlices() bool { return l.workerLock.inSlices }

// BetweenSlices calls pause while global transactions may run, and tells it whether one is waiting. The
// owner is InSlices, and has no shard locked.
func (l *Locks) BetweenSlices(pause func(wanted bool)) {
	invariant.Assert(l.InSlices() && !l.Held(), "a slice ends while its owner is present or has shards")
	detachedLock := l.workerLock.detachedLock
	wanted := detachedLock.Wanted()
	detachedLock.Unlock()
	pause(wanted)
	detachedLock.Lock()
}

// lockShard locks the mutex of a shard. If that takes long, the owner does without its worker lock meanwhile.
func (g *WorkerLock) lockShard(shard *thread.Mutex) {
	invariant.Assert(!invariant.Enabled || !g.manager.Lending(), "waiting for a shard under a lent worker lock")
	if !shard.LockUnlessStalled().Exists() {
		return
	}
	g.Preempt(g.PreemptibleSince()) // if the owner is in a section, its loop need not wait for the monitor
	if g.inSlices && g.Waiting != nil {
		g.Waiting()
	}
	if g.state.Load() == aside || g.manager.excluded {
		shard.Lock()
		return
	}
	// The holder of the shard may need this worker lock to finish.
	g.takeDetachedLock()
	g.detachedLock.MarkStalled()
	g.mu.Unlock()
	shard.Lock()
	g.mu.Lock()
}

// takeDetachedLock gives the owner a detached lock, unless it has one. A detached lock is never reused: a global
// transaction that has loaded the list may still lock an old one, and the owner must not wait for that while it holds
// its worker lock.
func (g *WorkerLock) takeDetachedLock() {
	if g.detachedLock != nil {
		return
	}
	g.detachedLock = new(thread.Mutex)
	g.detachedLock.Lock()
	g.manager.detachedLocks.Add(g.detachedLock)
}

// Slow reports whether a slow command may be keeping global transactions waiting. Any goroutine may call it.
func (mgr *Manager) Slow() bool { return len(mgr.detachedLocks.Load()) > 0 || mgr.lent.Load() }

// ShardStall returns the stall of a shard whose holder has stepped aside, if there is one.
func (mgr *Manager) ShardStall() event.Event {
	if !mgr.Slow() {
		return event.Event{}
	}
	for i := range mgr.shards {
		if stall := mgr.shards[i].Stall(); stall.Exists() {
			return stall
		}
	}
	return event.Event{}
}

// GlobalStall returns the stall of a global transaction that has lent the worker locks of the loops.
func (mgr *Manager) GlobalStall() event.Event { return mgr.global.Stall() }

// Lending reports whether an unfinished global transaction has lent the worker locks of the loops.
func (mgr *Manager) Lending() bool { return mgr.lent.Load() }

// lend unlocks the worker locks of the loops for the global transaction.
func (mgr *Manager) lend(how Manner) {
	mgr.global.MarkStalled()
	mgr.setLent(true)
	mgr.setFenced(how != Idle)
	if how == Idle {
		mgr.recordHolder(nil)
	}
	unlockAll(mgr.loops)
}

func (mgr *Manager) setLent(on bool) {
	if mgr.lent.Load() == on {
		return
	}
	mgr.lent.Store(on)
	if mgr.Lent != nil {
		mgr.Lent(on)
	}
}

// setFenced locks or unlocks each shard. All worker locks are taken, so nobody else holds one.
func (mgr *Manager) setFenced(on bool) {
	if mgr.fenced == on {
		return
	}
	mgr.fenced = on
	for i := range mgr.shards {
		shard := &mgr.shards[i]
		if on {
			shard.Lock()
			shard.MarkStalled()
		} else {
			shard.Unlock()
		}
	}
}
