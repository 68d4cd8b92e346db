package keyspace

import (
	"math/bits"
	"slices"

	"sigrun/internal/base/invariant"
)

// Locks are the shards that a Txn has locked. They know nothing of keys but their hashes.
type Locks struct {
	ks       *Keyspace
	gate     *Gate // the owner's
	open     bool  // between a Lock and its Unlock
	all      bool
	borrowed bool                   // all shards are locked, but only on loan; see Borrowed
	one      int                    // the only shard locked, or -1
	set      [MaxShards / 64]uint64 // the shards locked, if there are several
}

// LockOne locks the shard of the key with the given hash. The owner holds its gate.
func (l *Locks) LockOne(hash uint64) {
	i, sh := l.ks.shardOf(hash)
	sh.mu.Lock()
	l.one, l.open = i, true
	sh.hold(l)
}

// TryLockOne is like LockOne, but returns false if the shard is locked.
func (l *Locks) TryLockOne(hash uint64) bool {
	i, sh := l.ks.shardOf(hash)
	if !sh.mu.TryLock() {
		return false
	}
	l.one, l.open = i, true
	sh.hold(l)
	return true
}

// lockShard is LockOne for work that goes from shard to shard. LockOne does not call it, because
// nearly every command passes there.
func (l *Locks) lockShard(sh *shard) {
	sh.mu.Lock()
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
	for _, k := range keys {
		i, _ := l.ks.shardOf(k.Hash)
		l.set[i/64] |= 1 << (i % 64)
	}
	l.lockSet()
}

// lockSet locks the shards in l.set. All transactions go in ascending order, so none can deadlock.
func (l *Locks) lockSet() {
	for w, word := range l.set {
		for ; word != 0; word &= word - 1 {
			sh := l.ks.shards[w*64+bits.TrailingZeros64(word)]
			sh.mu.Lock()
			sh.hold(l)
		}
	}
	l.open = true
}

// LockAll locks every shard. The owner holds its gate. Other Txns may run before LockAll returns,
// so anything read earlier in the batch may be out of date.
func (t *Txn) LockAll() {
	l := &t.Locks
	l.gate.Unlock()
	l.ks.gates.takeAll()
	l.lockedAll()
}

// LockAllOrBorrow is like LockAll, but does not wait for a Txn that has lent l's gate. It borrows
// the lent gates instead. Borrowed is then true, and the rules of Lend apply.
func (l *Locks) LockAllOrBorrow() {
	l.gate.Unlock()
	l.borrowed = l.ks.gates.takeAllOrBorrow(l.gate)
	l.lockedAll()
}

// Borrowed reports whether l holds all shards on loan from an unfinished Txn.
func (l *Locks) Borrowed() bool { return l.borrowed }

func (l *Locks) lockedAll() {
	l.ks.settle()
	l.all, l.open = true, true
	l.holdAll()
}

// LockEachShard locks all shards one by one. Unlike LockAll it keeps the gate, so no global Txn
// comes in between, and it does not allow global operations.
func (t *Txn) LockEachShard() {
	l := &t.Locks
	for i := range l.ks.shards {
		l.set[i/64] |= 1 << (i % 64)
	}
	l.lockSet()
}

// Relock is for a command that finds it needs the shards of more keys. To keep the order of locking, it unlocks
// its shards and locks them again with the new ones. So the command must not have changed anything, and must
// look at its keys again.
func (t *Txn) Relock(more []Key) {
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
	l.lockSet()
}

// Outside calls f, which may take long, without l's gate, so that global
// transactions, even those that f itself opens, can run meanwhile. The owner
// holds its gate and has no shard locked.
func (l *Locks) Outside(f func()) {
	invariant.Assert(!l.open, "a transaction is open")
	l.gate.Unlock()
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
		l.dropAll()
		l.all = false
		if l.borrowed {
			l.borrowed = false
			l.ks.gates.giveLent()
		} else {
			l.ks.gates.giveAll()
		}
		l.gate.Lock()
	default:
		for w, word := range l.set {
			for ; word != 0; word &= word - 1 {
				sh := l.ks.shards[w*64+bits.TrailingZeros64(word)]
				sh.drop(l)
				sh.mu.Unlock()
			}
			l.set[w] = 0
		}
	}
	l.open = false
}

// settleSlots is settle for work that visits databases one shard at a time. The owner of t holds
// its gate and has no shard locked.
func (l *Locks) settleSlots() {
	if int(l.ks.slots.count.Load()) != l.ks.dbs {
		l.LockAllOrBorrow()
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

func (l *Locks) holdAll() {
	if invariant.Enabled {
		for _, sh := range l.ks.shards {
			sh.hold(l)
		}
	}
}

func (l *Locks) dropAll() {
	if invariant.Enabled {
		for _, sh := range l.ks.shards {
			sh.drop(l)
		}
	}
}
