package locking

import (
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// The package comment explains why an owner detaches. These are its states:
//
//	        AllowPreemption               Preempt, or a long wait for a partition
//	attached ───────────────▶ preemptible ───────────────▶ detached
//	   ▲ └───────────────────────┼────── Detach ───────▶ │
//	   └─────── Reattach ────────┴──────────────────────────┘
//
// An owner that is not attached touches only its own state and what its partitions protect.

// Values of WorkerLock.state. A positive value is the start time of a preemptible section.
const (
	attached = 0
	detached = -1
)

// AllowPreemption begins a section in which any goroutine may make the owner detach. since is
// a positive time, which the worker lock only keeps for PreemptibleSince. The owner is attached.
func (l *Locks) AllowPreemption(since clock.Mono) {
	g := l.workerLock
	invariant.Assert(since > 0 && !l.Detached(), "a section begins without a time or without the worker lock")
	g.holds = l.holding
	g.state.Store(int64(since))
}

// PreemptibleSince returns the argument of AllowPreemption, or 0 outside of such a section. Any
// goroutine may call it.
func (g *WorkerLock) PreemptibleSince() clock.Mono { return clock.Mono(max(g.state.Load(), 0)) }

// Preempt makes the owner detach if it is still in the section that began at since. Any
// goroutine may call it.
func (g *WorkerLock) Preempt(since clock.Mono) {
	if since > 0 && g.state.CompareAndSwap(int64(since), detached) {
		g.leave(Working)
	}
}

// DetachMode is how an owner detaches.
type DetachMode uint8

const (
	// Working means that the owner goes on using its partitions.
	Working DetachMode = iota
	// InSlices is for an owner that has no partition locked, and calls BetweenSlices from now on. A
	// global transaction waits for the end of a slice.
	InSlices
	// Idle is for a global transaction that touches no partition until Reattach. The loops may lock partitions
	// meanwhile, but must not read or change data, because the transaction is unfinished.
	Idle
)

// Detach releases the caller's worker lock until Reattach, but keeps its partitions. It is the voluntary form of
// Preempt. The caller must be attached.
func (l *Locks) Detach(how DetachMode) {
	g := l.workerLock
	invariant.Assert(g.state.Load() == attached, "detaching twice, or beside a preemption")
	invariant.Assert(how != InSlices || !l.Held(), "partitions are kept across slices")
	g.holds, g.inSlices = l.holding, how == InSlices
	g.state.Store(detached)
	g.leave(how)
}

// leave unlocks the worker lock of an owner that detaches.
func (g *WorkerLock) leave(how DetachMode) {
	mgr := g.manager
	if g.Preempted != nil {
		g.Preempted(g.holds.mode == allPartitions)
	}
	if g.holds.mode == allPartitions {
		mgr.resumeLoops(how)
		return
	}
	g.takeDetachedLock() // before the worker lock is free, or a global transaction could begin
	if how != InSlices { // a slice is short enough to wait for
		g.detachedLock.MarkStalled()
	}
	for i := range g.holds.partitions().All {
		mgr.partitions[i].MarkStalled()
	}
	g.mu.Unlock()
}

// Detached reports whether the owner has detached.
func (l *Locks) Detached() bool { return l.workerLock.state.Load() == detached }

// EndPreemption ends a preemptible section, and reports whether the owner still holds its worker lock. Unlike Reattach
// it never waits. since is what PreemptibleSince would have returned.
func (l *Locks) EndPreemption() (since clock.Mono, isAttached bool) {
	since = clock.Mono(l.workerLock.state.Load())
	if since == attached || since != detached && l.workerLock.state.CompareAndSwap(int64(since), attached) {
		return since, true
	}
	return 0, false
}

// Reattach ends a preemptible section, and takes the worker lock back if the owner has detached. In that case the owner
// must hold no lock that another owner may wait for, other than partitions.
func (l *Locks) Reattach() {
	g := l.workerLock
	if _, isAttached := l.EndPreemption(); isAttached {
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
	g.state.Store(attached)
}

// Wanted reports whether somebody waits for a worker lock that the owner would unlock by detaching.
// The owner is attached.
func (l *Locks) Wanted() bool {
	if l.All() {
		return slices.ContainsFunc(l.manager.loops, (*thread.Mutex).Wanted)
	}
	return l.workerLock.mu.Wanted()
}

// InSlices reports whether the owner is detached with the mode InSlices.
func (l *Locks) InSlices() bool { return l.workerLock.inSlices }

// BetweenSlices calls pause while global transactions may run, and tells it whether one is waiting. The
// owner is InSlices, and has no partition locked.
func (l *Locks) BetweenSlices(pause func(wanted bool)) {
	invariant.Assert(l.InSlices() && !l.Held(), "a slice ends while its owner is attached or has partitions")
	detachedLock := l.workerLock.detachedLock
	wanted := detachedLock.Wanted()
	detachedLock.Unlock()
	pause(wanted)
	detachedLock.Lock()
}

// lockPartition locks the mutex of a partition. If that takes long, the owner does without its worker lock meanwhile.
func (g *WorkerLock) lockPartition(partition *thread.Mutex) {
	invariant.Assert(!invariant.Enabled || !g.manager.AreLoopsResumed(),
		"waiting for a partition while a global transaction is detached")
	if !partition.LockUnlessStalled().Exists() {
		return
	}
	// The wait will be long. If the command is preemptible, free its event loop now instead of after the time limit.
	g.Preempt(g.PreemptibleSince())
	if g.inSlices && g.Waiting != nil {
		g.Waiting()
	}
	if g.state.Load() == detached {
		partition.Lock()
		return
	}
	// The holder of the partition may need this worker lock to finish.
	g.takeDetachedLock()
	g.detachedLock.MarkStalled()
	g.mu.Unlock()
	partition.Lock()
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
	g.manager.slowed.Fire()
}

// NextSlow returns an event that fires when Slow may have become true.
func (mgr *Manager) NextSlow() event.Event { return mgr.slowed.Next() }

// Slow reports whether a slow command may be keeping global transactions waiting. Any goroutine may call it.
func (mgr *Manager) Slow() bool { return len(mgr.detachedLocks.Load()) > 0 || mgr.loopsResumed.Load() }

// PartitionStall returns an event that fires when a partition held by a detached command is released, or the zero Event
// if there is no such partition.
func (mgr *Manager) PartitionStall() event.Event {
	if !mgr.Slow() {
		return event.Event{}
	}
	for i := range mgr.partitions {
		if stall := mgr.partitions[i].Stall(); stall.Exists() {
			return stall
		}
	}
	return event.Event{}
}

// GlobalStall returns an event that fires when the current slow global transaction ends, or the zero Event if there is
// none.
func (mgr *Manager) GlobalStall() event.Event { return mgr.global.Stall() }

// AreLoopsResumed reports whether an unfinished global transaction has released the event loops' worker locks, so that
// the loops can run.
func (mgr *Manager) AreLoopsResumed() bool { return mgr.loopsResumed.Load() }

// resumeLoops detaches a global transaction: it releases the event loops' worker locks. Unless how is Idle, it first
// locks the mutex of each partition.
func (mgr *Manager) resumeLoops(how DetachMode) {
	mgr.global.MarkStalled()
	mgr.setLoopsResumed(true)
	mgr.setFenced(how != Idle)
	if how == Idle {
		mgr.recordHolder(nil)
	}
	unlockAll(mgr.loops)
}

func (mgr *Manager) setLoopsResumed(on bool) {
	if mgr.loopsResumed.Load() == on {
		return
	}
	mgr.loopsResumed.Store(on)
	mgr.slowed.Fire()
	if mgr.LoopsResumed != nil {
		mgr.LoopsResumed(on)
	}
}

// setFenced locks the mutex of each partition and marks it as stalled, or unlocks them all. The caller holds all worker
// locks, so nobody else holds a partition.
func (mgr *Manager) setFenced(on bool) {
	if mgr.fenced == on {
		return
	}
	mgr.fenced = on
	for i := range mgr.partitions {
		partition := &mgr.partitions[i]
		if on {
			partition.Lock()
			partition.MarkStalled()
		} else {
			partition.Unlock()
		}
	}
}
