package keyspace

import (
	"math/bits"
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// Locks are the shards that a Txn has locked. They know nothing of keys but their hashes.
//
// The methods that begin with Lock wait as long as it takes, and step aside meanwhile. Those that end
// in UnlessStalled return a Stall instead of waiting for a slow command, and have then locked nothing.
type Locks struct {
	shardSet
	ks   *Keyspace
	gate *Gate // the owner's
	open bool  // between a Lock and its Unlock

	observing bool            // see Observe
	observed  []*thread.Mutex // the gates that it has taken besides those of the loops
}

// shardSet is a set of shards.
type shardSet struct {
	all bool
	one int                    // the only shard, or -1
	set [MaxShards / 64]uint64 // the shards, if there are several
}

func (s *shardSet) add(i int) { s.set[i/64] |= 1 << (i % 64) }

func (s *shardSet) addKeys(ks *Keyspace, keys []Key) {
	for _, k := range keys {
		i, _ := ks.shardOf(k.Hash)
		s.add(i)
	}
}

func (s *shardSet) addSet(other *shardSet) {
	for w, word := range other.set {
		s.set[w] |= word
	}
}

// indexes yields the shards in ascending order, unless s has all.
func (s *shardSet) indexes(yield func(int) bool) {
	if s.one >= 0 {
		yield(s.one)
		return
	}
	for w, word := range s.set {
		for ; word != 0; word &= word - 1 {
			if !yield(w*64 + bits.TrailingZeros64(word)) {
				return
			}
		}
	}
}

// LockOne locks the shard of the key with the given hash. The owner holds its gate.
func (l *Locks) LockOne(hash uint64) {
	_, sh := l.ks.shardOf(hash)
	l.lockShard(sh)
}

// TryLockOne is like LockOne, but returns false if the shard is locked.
func (l *Locks) TryLockOne(hash uint64) bool {
	_, sh := l.ks.shardOf(hash)
	if !sh.mu.TryLock() {
		return false
	}
	l.lockedOne(sh)
	return true
}

// lockShard is LockOne for work that goes from shard to shard.
func (l *Locks) lockShard(sh *shard) {
	l.gate.lockShard(sh)
	l.lockedOne(sh)
}

// lockShardUnlessStalled is lockShard for work that can skip a shard.
func (l *Locks) lockShardUnlessStalled(sh *shard) event.Event {
	stall := sh.mu.LockUnlessStalled()
	if !stall.Exists() {
		l.lockedOne(sh)
	}
	return stall
}

func (l *Locks) lockedOne(sh *shard) {
	l.one, l.open = sh.index, true
	sh.hold(l)
}

// Lock locks the shards of all keys. The owner holds its gate.
func (t *Txn) Lock(keys []Key) {
	l := &t.Locks
	if len(keys) == 1 {
		l.LockOne(keys[0].Hash)
		return
	}
	l.addKeys(l.ks, keys)
	l.lockSet()
}

// LockUnlessStalled locks the shards of all keys. The owner holds its gate.
func (l *Locks) LockUnlessStalled(keys []Key) event.Event {
	if len(keys) != 1 {
		l.addKeys(l.ks, keys)
		return l.lockSetUnlessStalled()
	}
	_, sh := l.ks.shardOf(keys[0].Hash)
	if !sh.mu.TryLock() {
		return l.lockShardUnlessStalled(sh)
	}
	l.lockedOne(sh)
	return event.Event{}
}

// lockSet locks the shards in l.set. All transactions go in ascending order, so none can deadlock.
func (l *Locks) lockSet() {
	for i := range l.indexes {
		sh := l.ks.shards[i]
		l.gate.lockShard(sh)
		sh.hold(l)
	}
	l.open = true
}

func (l *Locks) lockSetUnlessStalled() event.Event {
	for i := range l.indexes {
		sh := l.ks.shards[i]
		if stall := sh.mu.LockUnlessStalled(); stall.Exists() {
			l.unlockSet(i)
			return stall
		}
		sh.hold(l)
	}
	l.open = true
	return event.Event{}
}

// unlockSet unlocks the shards of l.set that come before end, and empties the set.
func (l *Locks) unlockSet(end int) {
	for i := range l.indexes {
		if i >= end {
			break
		}
		sh := l.ks.shards[i]
		sh.drop(l)
		sh.mu.Unlock()
	}
	clear(l.set[:])
}

// LockAll locks every shard. The owner holds its gate. Other Txns may run before LockAll returns,
// so anything read earlier in the batch may be out of date.
func (t *Txn) LockAll() {
	l := &t.Locks
	l.leaveGate()
	l.ks.Gates.takeAll()
	l.lockedAll()
}

// LockAllUnlessStalled locks every shard, as Txn.LockAll does. Other Txns may run before it returns
// a Stall, too.
func (l *Locks) LockAllUnlessStalled() event.Event {
	l.leaveGate()
	stall := l.ks.Gates.tryTakeAll()
	if stall.Exists() {
		l.gate.Lock()
	} else {
		l.lockedAll()
	}
	return stall
}

func (l *Locks) leaveGate() {
	l.Resume()
	l.gate.Unlock()
}

func (l *Locks) lockedAll() {
	l.ks.settle()
	l.all, l.open = true, true
	l.ks.Gates.recordHolder(l)
}

// Observe is LockAll for a caller that must not wait for slow commands, and needs no data. If there
// are any, it takes only the gates, and All is false. No owner of a gate is present then, so the
// caller may use whatever gates protect. Txn.Unlock ends it.
func (l *Locks) Observe() {
	gs := &l.ks.Gates
	if !gs.Slow() && !l.LockAllUnlessStalled().Exists() {
		return
	}
	l.leaveGate()
	l.observed = gs.observe()
	l.observing, l.open = true, true
}

// LockEachShard locks all shards one by one. Unlike LockAll it keeps the gate, so no global Txn
// comes in between, and it does not allow global operations.
func (t *Txn) LockEachShard() {
	l := &t.Locks
	for i := range l.ks.shards {
		l.add(i)
	}
	l.lockSet()
}

// Relock adds the shards of more keys. To keep the order of locking, it unlocks t first.
func (t *Txn) Relock(more []Key) {
	t.unlockFor(more)
	t.Locks.lockSet()
}

// RelockUnlessStalled is Relock without a wait for a slow command. If it returns a Stall, t holds no shard.
func (t *Txn) RelockUnlessStalled(more []Key) event.Event {
	t.unlockFor(more)
	return t.Locks.lockSetUnlessStalled()
}

// unlockFor unlocks t, and leaves in its set the shards that it had and those of more keys.
func (t *Txn) unlockFor(more []Key) {
	l := &t.Locks
	set := l.set
	if l.one >= 0 {
		set[l.one/64] |= 1 << (l.one % 64)
	}
	for _, k := range more {
		i, _ := l.ks.shardOf(k.Hash)
		set[i/64] |= 1 << (i % 64)
	}
	t.Unlock()
	l.set = set
}

// Outside calls f, which may take long, without l's gate, so that global
// transactions, even those that f itself opens, can run meanwhile. The owner
// holds its gate and has no shard locked.
func (l *Locks) Outside(f func()) {
	invariant.Assert(!l.open, "a transaction is open")
	l.leaveGate()
	defer l.gate.Lock()
	f()
}

// Held reports whether the Txn is between a Lock and its Unlock.
func (l *Locks) Held() bool { return l.open }

// All reports whether l has locked every shard.
func (l *Locks) All() bool { return l.all }

// HoldsAll reports whether l has locked the shards of all these keys.
func (l *Locks) HoldsAll(keys []Key) bool {
	return !slices.ContainsFunc(keys, func(k Key) bool { return !l.holds(k.Hash) })
}

// lacks returns a key for each shard of s that l has not locked. The keys have only their hashes.
func (l *Locks) lacks(s *shardSet) (keys []Key) {
	for i := range s.indexes {
		if hash := l.ShardHash(i); !l.holds(hash) {
			keys = append(keys, Key{Hash: hash})
		}
	}
	return keys
}

func (l *Locks) holds(hash uint64) bool {
	i, _ := l.ks.shardOf(hash)
	return l.all || i == l.one || l.set[i/64]>>(i%64)&1 != 0
}

// Unlock unlocks the shards that t has locked.
func (t *Txn) Unlock() {
	if len(t.journal.entries) > 0 {
		t.Journal().Flush()
	}
	t.instants = nil
	t.Locks.release()
}

func (l *Locks) release() {
	switch {
	case l.one >= 0:
		sh := l.ks.shards[l.one]
		sh.drop(l)
		sh.mu.Unlock()
		l.one = -1
	case l.all:
		l.Resume()
		l.ks.Gates.recordHolder(nil)
		l.all = false
		l.ks.Gates.giveAll()
		l.gate.Lock()
	case l.observing:
		unlockAll(l.observed)
		unlockAll(l.ks.Gates.loops)
		l.observing, l.observed = false, nil
		l.gate.Lock()
	default:
		l.unlockSet(MaxShards)
	}
	l.open = false
}

// settleSlots is settle for work that visits databases one shard at a time. During a slow command
// it leaves that to a later call. The owner of t holds its gate and has no shard locked.
func (l *Locks) settleSlots() {
	unsettled := int(l.ks.slots.count.Load()) != l.ks.dbs
	if unsettled && !l.LockAllUnlessStalled().Exists() {
		l.release()
	}
}

// hold and drop record which Txn has locked a shard. The race detector cannot see memory outside
// the Go heap, so builds with invariants check each access instead.
func (sh *shard) hold(l *Locks) {
	if invariant.Enabled {
		invariant.Assert(sh.holder.CompareAndSwap(nil, l), "two transactions in one shard")
	}
}

func (sh *shard) drop(l *Locks) {
	if invariant.Enabled {
		invariant.Assert(sh.holder.CompareAndSwap(l, nil), "unlocking a shard that this Txn does not hold")
	}
}

// recordHolder is hold for all shards, or drop if l is nil.
func (gs *Gates) recordHolder(l *Locks) {
	if !invariant.Enabled {
		return
	}
	for _, sh := range gs.ks.shards {
		before := sh.holder.Swap(l)
		invariant.Assert(l == nil || before == nil || before == l, "two transactions in one shard")
	}
}
