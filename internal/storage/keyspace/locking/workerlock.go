package locking

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/cowlist"
	"sigrun/internal/sys/thread"
)

// Manager is the locks of one keyspace. It is safe for concurrent use after Init.
type Manager struct {
	// LoopsResumed, unless nil, is called with all worker locks taken: with true before a global transaction first
	// releases the event loops' worker locks, and with false when that transaction ends. Set it before the first
	// transaction.
	LoopsResumed func(bool)
	// Aging keeps slow commands from starving the transactions that wait for them.
	Aging thread.Aging
	// Stops counts how often all worker locks have been taken.
	Stops atomic.Int64

	// global is held by the running global transaction, and while a worker lock is added or dropped.
	global        paddedMutex
	detachedLocks cowlist.List[*thread.Mutex] // adding to this list needs a worker lock
	// loops holds the worker locks of the event loops. It is complete before the first transaction.
	loops      []*thread.Mutex
	others     cowlist.List[*thread.Mutex]
	partitions []paddedMutex

	shift   uint                    // bit position of the partition number in a hash
	holders []atomic.Pointer[Locks] // the holder of each partition; tracked only in builds with invariants
	slowed  event.Signal            // see NextSlow

	// These fields describe the running global transaction. Only the holder of global changes them.
	loopsResumed atomic.Bool     // the loops' worker locks have been released at least once
	fenced       bool            // setFenced has locked the mutex of each partition
	taken        []*thread.Mutex // the detached locks that the global transaction holds
}

// paddedMutex shares no cache line with what follows it.
type paddedMutex struct {
	thread.Mutex
	_ [64]byte
}

// Init makes the locks of n partitions. The bits of a hash from shift on select its partition.
func (mgr *Manager) Init(n int, shift uint) {
	invariant.Assert(n > 0 && n <= MaxPartitions && n&(n-1) == 0,
		"the number of partitions is no power of two up to MaxPartitions")
	mgr.partitions, mgr.holders = make([]paddedMutex, n), make([]atomic.Pointer[Locks], n)
	mgr.shift = shift
}

// PartitionOf returns the number of the partition that a hash selects.
func (mgr *Manager) PartitionOf(hash uint64) int {
	return int(hash>>(mgr.shift&63)) & (len(mgr.partitions) - 1)
}

// PartitionMutex returns the mutex of partition i, for brief work outside of a transaction, such as prefetching. To
// lock it, the caller must hold a worker lock, and must not use Mutex.Lock, which could wait for a slow command.
func (mgr *Manager) PartitionMutex(i int) *thread.Mutex { return &mgr.partitions[i].Mutex }

// WorkerLock is the lock that an event loop or a background worker, its owner, holds while it executes.
type WorkerLock struct {
	// Preempted, unless nil, is called when the owner detaches, before the worker lock is unlocked. global says that
	// the owner has locked all partitions. The call may come from another goroutine, while the owner goes on working.
	Preempted func(global bool)
	// Waiting, unless nil, is called by an owner that is InSlices before it waits for a stalled partition.
	Waiting func()

	mu           *thread.Mutex // shared by all workers of one event loop
	manager      *Manager
	state        atomic.Int64  // attached, detached, or the time at which a preemptible section began
	detachedLock *thread.Mutex // held from detaching until Unlock; otherwise nil
	holds        holding       // copy of what the owner had locked when the section began, for Preempt

	inSlices bool // the owner is detached with the mode InSlices; only the owner uses this field
}

func (mgr *Manager) newWorkerLock() *WorkerLock {
	return &WorkerLock{mu: &new(paddedMutex).Mutex, manager: mgr}
}

// NewLoopLock returns a worker lock for an event loop. Unlike other worker locks, it is released while a slow global
// transaction is detached. Call it before the first transaction.
func (mgr *Manager) NewLoopLock() *WorkerLock {
	g := mgr.newWorkerLock()
	mgr.loops = append(mgr.loops, g.mu)
	return g
}

// NewWorkerLock returns a worker lock that every global transaction will take from now on. The caller holds no worker
// lock.
func (mgr *Manager) NewWorkerLock() *WorkerLock {
	g := mgr.newWorkerLock()
	mgr.global.Lock()
	defer mgr.global.Unlock()
	mgr.others.Add(g.mu)
	return g
}

// NewWorkerLock registers a new worker lock from within a global transaction. The transaction holds it, like all other
// worker locks, until Release.
func (l *Locks) NewWorkerLock() *WorkerLock {
	invariant.Assert(l.All(), "adding a worker lock needs all partitions")
	g := l.manager.newWorkerLock()
	g.Lock()
	l.manager.others.Add(g.mu)
	return g
}

// DropWorkerLock removes a worker lock whose owner is done. The caller holds no worker lock.
func (mgr *Manager) DropWorkerLock(g *WorkerLock) {
	mgr.global.Lock()
	defer mgr.global.Unlock()
	mgr.others.Remove(g.mu)
}

// Sibling returns a worker lock for another worker of the same loop. Only one of them can be locked at a time.
func (g *WorkerLock) Sibling() *WorkerLock { return &WorkerLock{mu: g.mu, manager: g.manager} }

// Lock takes the worker lock. Between Lock and Unlock its owner may lock partitions.
func (g *WorkerLock) Lock() { g.mu.Lock() }

// Unlock releases the worker lock, and the detached lock if there is one. The owner is attached and has no partition
// locked.
func (g *WorkerLock) Unlock() {
	invariant.Assert(g.state.Load() == attached, "a worker lock is unlocked in a preemptible section")
	if g.detachedLock != nil {
		g.manager.detachedLocks.Remove(g.detachedLock)
		g.detachedLock.Unlock()
		g.detachedLock = nil
	}
	g.mu.Unlock()
}

// LockUnlessWithheld takes the worker lock, for a caller that holds no lock. If g belongs to a background worker, a
// slow global transaction keeps it to the end, and LockUnlessWithheld returns false instead of waiting.
func (g *WorkerLock) LockUnlessWithheld() bool {
	mgr := g.manager
	if !slices.Contains(mgr.loops, g.mu) {
		if mgr.global.LockUnlessStalled().Exists() {
			return false
		}
		defer mgr.global.Unlock()
	}
	g.Lock()
	return true
}

// stopWorld takes global, the detached locks and the worker locks. It holds none of them while it waits for a slow
// command.
func (mgr *Manager) stopWorld() {
	var age thread.Age
	for stall := mgr.tryStopWorld(); stall.Exists(); stall = mgr.tryStopWorld() {
		mgr.Aging.Refused(&age)
		stall.Await()
	}
	mgr.Aging.Served(&age)
}

// tryStopWorld takes global, the detached locks and the worker locks. If a slow command is in the way, it takes none,
// and returns an event that fires when the stall ends.
func (mgr *Manager) tryStopWorld() event.Event {
	if stall := mgr.global.LockUnlessStalled(); stall.Exists() {
		return stall
	}
	invariant.Assert(!mgr.fenced, "the last global transaction has not ended")
	for {
		mgr.taken = mgr.detachedLocks.Load()
		for i, detachedLock := range mgr.taken {
			if stall := detachedLock.LockUnlessStalled(); stall.Exists() {
				unlockAll(mgr.taken[:i])
				mgr.global.Unlock()
				return stall
			}
		}
		lockAll(mgr.loops)
		lockAll(mgr.others.Load())
		if !slices.ContainsFunc(mgr.detachedLocks.Load(), mgr.isNotTaken) {
			mgr.Stops.Add(1)
			return event.Event{}
		}
		// An owner has detached meanwhile. It needs its worker lock before it can give up its detached lock.
		mgr.unlockWorkers()
	}
}

func (mgr *Manager) isNotTaken(detachedLock *thread.Mutex) bool {
	return !slices.Contains(mgr.taken, detachedLock)
}

// startWorld undoes stopWorld.
func (mgr *Manager) startWorld() {
	mgr.setFenced(false)
	mgr.setLoopsResumed(false)
	mgr.unlockWorkers()
	mgr.global.Unlock()
}

func (mgr *Manager) unlockWorkers() {
	unlockAll(mgr.others.Load())
	unlockAll(mgr.loops)
	unlockAll(mgr.taken)
}

func lockAll(all []*thread.Mutex) {
	for _, m := range all {
		m.Lock()
	}
}

func unlockAll(all []*thread.Mutex) {
	for _, m := range all {
		m.Unlock()
	}
}
