package locking

import (
	"math/bits"
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// MaxPartitions is the largest number of partitions.
const MaxPartitions = 256

// Key is a key with its hash, which selects its partition. Its bytes belong to the caller.
type Key struct {
	B    []byte
	Hash uint64
}

// Slot returns the hash slot of a key of a keyspace that is Slotted.
func (k Key) Slot() int { return int(k.Hash % hashslot.Slots) }

// Set is a set of partitions. The zero value is empty.
type Set [MaxPartitions / 64]uint64

func (s *Set) add(i int) { s[i/64] |= 1 << (i % 64) }

// AddKeys adds the partitions of keys.
func (s *Set) AddKeys(mgr *Manager, keys []Key) {
	for i := range keys {
		s.add(mgr.PartitionOf(keys[i].Hash))
	}
}

// AddSet adds the partitions of another set.
func (s *Set) AddSet(other Set) {
	for w, word := range other {
		s[w] |= word
	}
}

// All yields the partitions in ascending order.
func (s Set) All(yield func(int) bool) {
	for w, word := range s {
		for ; word != 0; word &= word - 1 {
			if !yield(w*64 + bits.TrailingZeros64(word)) {
				return
			}
		}
	}
}

// Locks is what one transaction has locked. It is not safe for concurrent use. Each method that locks needs an owner
// that holds its worker lock or has detached, and that has no partition locked yet.
//
// The methods that end in UnlessStalled do not wait for a slow command. Instead they lock nothing and return a stall:
// an event that fires when the command releases the lock. They are for event loops: a request that queued for the
// partition would keep its other partitions and a goroutine, and so spread the stall to their keys. The other methods
// wait as long as it takes.
type Locks struct {
	holding
	manager    *Manager
	workerLock *WorkerLock     // the worker lock under which the transaction runs
	observed   []*thread.Mutex // the worker locks that Observe has taken besides those of the loops
}

type holding struct {
	mode mode
	one  int // the locked partition in the mode onePartition, the fast path of most commands
	set  Set // the locked partitions in the mode somePartitions; otherwise empty
}

type mode uint8

const (
	unlocked mode = iota
	onePartition
	somePartitions
	allPartitions
	onlyWorkerLocks // see Observe
)

// empty reports whether nothing is locked. That includes a transaction without keys, such as some EXECs.
func (h *holding) empty() bool {
	return h.mode == unlocked || h.mode == somePartitions && h.set == Set{}
}

// partitions returns the partitions whose mutexes are locked.
func (h holding) partitions() Set {
	if h.mode == onePartition {
		h.set.add(h.one)
	}
	return h.set
}

// NewLocks returns the Locks for a transaction of the worker lock's owner.
func (g *WorkerLock) NewLocks() Locks { return Locks{manager: g.manager, workerLock: g} }

// PartitionHash returns a hash that selects partition i.
func (l *Locks) PartitionHash(i int) uint64 { return uint64(i) << (l.manager.shift & 63) }

// LockOne locks the partition of the key with the given hash.
func (l *Locks) LockOne(hash uint64) { l.LockPartition(l.manager.PartitionOf(hash)) }

// TryLockOne locks the partition that hash selects if it is free, and reports whether it did.
func (l *Locks) TryLockOne(hash uint64) bool {
	i := l.manager.PartitionOf(hash)
	locked := l.manager.partitions[i].TryLock()
	if locked {
		l.lockedOne(i)
	}
	return locked
}

// LockPartition locks partition i.
func (l *Locks) LockPartition(i int) {
	l.workerLock.lockPartition(l.manager.PartitionMutex(i))
	l.lockedOne(i)
}

// LockPartitionUnlessStalled locks partition i. If a slow command holds it, it instead returns an event that fires when
// the stall ends.
func (l *Locks) LockPartitionUnlessStalled(i int) event.Event {
	stall := l.manager.partitions[i].LockUnlessStalled()
	if !stall.Exists() {
		l.lockedOne(i)
	}
	return stall
}

func (l *Locks) lockedOne(i int) {
	invariant.Assert(l.empty(), "a transaction locks twice")
	l.mode, l.one = onePartition, i
	l.manager.changeHolder(i, nil, l)
}

// Lock locks the partitions of keys.
func (l *Locks) Lock(keys []Key) {
	if len(keys) == 1 {
		l.LockOne(keys[0].Hash)
	} else {
		l.lockSet(Set{}, keys, true)
	}
}

// LockUnlessStalled locks the partitions of keys. If a slow command holds one, it locks nothing and returns an event
// that fires when the stall ends.
func (l *Locks) LockUnlessStalled(keys []Key) event.Event {
	if len(keys) == 1 {
		// Fast path for commands such as GET and SET: one key whose partition is free.
		if i := l.manager.PartitionOf(keys[0].Hash); l.manager.partitions[i].TryLock() {
			l.lockedOne(i)
			return event.Event{}
		}
	}
	return l.lockSet(Set{}, keys, false)
}

// Relock adds the partitions of more keys to those that l holds. To keep the lock order, it starts over after calling
// unlock, which must call Release. Unless wait is set, it gives up at a slow command, as LockUnlessStalled does.
func (l *Locks) Relock(unlock func(), more []Key, wait bool) event.Event {
	held := l.partitions()
	unlock()
	return l.lockSet(held, more, wait)
}

// lockSet locks the wanted partitions and those of keys, in ascending order.
func (l *Locks) lockSet(wanted Set, keys []Key, wait bool) event.Event {
	invariant.Assert(l.empty(), "a transaction locks twice")
	wanted.AddKeys(l.manager, keys)
	l.mode = somePartitions
	for i := range wanted.All {
		if wait {
			l.workerLock.lockPartition(l.manager.PartitionMutex(i))
		} else if stall := l.manager.partitions[i].LockUnlessStalled(); stall.Exists() {
			l.Release()
			return stall
		}
		l.set.add(i)
		l.manager.changeHolder(i, nil, l)
	}
	return event.Event{}
}

// LockAll locks every partition. Other transactions, even global ones, may run before it returns.
func (l *Locks) LockAll() {
	l.releaseWorkerLock()
	l.manager.stopWorld()
	l.lockedAll()
}

// LockAllUnlessStalled locks every partition. If a slow command prevents that, it instead returns an event that fires
// when the stall ends. In either case, other transactions may run before it returns.
func (l *Locks) LockAllUnlessStalled() event.Event {
	l.releaseWorkerLock()
	stall := l.manager.tryStopWorld()
	if stall.Exists() {
		l.workerLock.Lock()
	} else {
		l.lockedAll()
	}
	return stall
}

// releaseWorkerLock unlocks the owner's worker lock and detached lock, so that it can take the locks that come before
// them in the order.
func (l *Locks) releaseWorkerLock() {
	invariant.Assert(l.empty(), "an owner leaves its worker lock with partitions locked")
	l.Reattach()
	l.workerLock.Unlock()
}

func (l *Locks) lockedAll() {
	l.mode = allPartitions
	l.manager.recordHolder(l)
}

// Observe is like LockAll, for a caller such as INFO that needs no keys and must not wait for slow commands. If any are
// running, it takes only the worker locks, and All returns false. The caller may still use whatever worker locks
// protect, because no owner is attached.
func (l *Locks) Observe() {
	mgr := l.manager
	if !mgr.Slow() && !l.LockAllUnlessStalled().Exists() {
		return
	}
	l.releaseWorkerLock()
	lockAll(mgr.loops)
	mgr.Stops.Add(1)
	l.mode, l.observed = onlyWorkerLocks, nil
	// If the loops are resumed, the global transaction holds the other worker locks, and cannot end while we hold those
	// of the loops.
	if !mgr.AreLoopsResumed() {
		l.observed = mgr.others.Load()
		lockAll(l.observed)
	}
}

// WithoutWorkerLock calls f, which may take long, without the worker lock. Global transactions can run meanwhile, even
// those that f itself opens. The owner has no partition locked.
func (l *Locks) WithoutWorkerLock(f func()) {
	l.releaseWorkerLock()
	defer l.workerLock.Lock()
	f()
}

// Release unlocks what l has locked, if anything. The owner keeps its worker lock, or gets it back. For the Locks of a
// keyspace.Txn, call Txn.Unlock instead.
func (l *Locks) Release() {
	mgr := l.manager
	switch l.mode {
	case onePartition:
		mgr.changeHolder(l.one, l, nil)
		mgr.partitions[l.one].Unlock()
	case somePartitions:
		for i := range l.set.All {
			mgr.changeHolder(i, l, nil)
			mgr.partitions[i].Unlock()
		}
		l.set = Set{}
	case allPartitions:
		l.Reattach()
		mgr.recordHolder(nil)
		mgr.startWorld()
		l.workerLock.Lock()
	case onlyWorkerLocks:
		unlockAll(l.observed)
		unlockAll(mgr.loops)
		l.workerLock.Lock()
	}
	l.mode = unlocked
}

// Held reports whether l is between locking and Release.
func (l *Locks) Held() bool { return l.mode != unlocked }

// All reports whether l has locked every partition.
func (l *Locks) All() bool { return l.mode == allPartitions }

// Holds reports whether l has locked partition i.
func (l *Locks) Holds(i int) bool {
	return l.mode == onePartition && l.one == i || l.All() || l.set[i/64]>>(i%64)&1 != 0
}

// HoldsAll reports whether l has locked the partitions of all these keys.
func (l *Locks) HoldsAll(keys []Key) bool {
	return !slices.ContainsFunc(keys, func(k Key) bool { return !l.Holds(l.manager.PartitionOf(k.Hash)) })
}

// AssertHolder panics in builds with invariants unless l is the only holder of partition i. The race detector cannot
// see memory outside the Go heap, so these builds check each access instead.
func (l *Locks) AssertHolder(i int) {
	invariant.Assert(!invariant.Enabled || l.manager.holders[i].Load() == l, "a key used without locking its partition")
}

func (mgr *Manager) changeHolder(i int, from, to *Locks) {
	if invariant.Enabled {
		before := mgr.holders[i].Swap(to)
		invariant.Assert(before == from, "two transactions in one partition")
	}
}

// recordHolder makes l, which may be nil, the holder of all partitions.
func (mgr *Manager) recordHolder(l *Locks) {
	if invariant.Enabled {
		for i := range mgr.holders {
			before := mgr.holders[i].Swap(l)
			invariant.Assert(l == nil || before == nil || before == l, "two transactions in one partition")
		}
	}
}
