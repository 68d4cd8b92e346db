package shardlock

import (
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/thread"
)

// Some scripts learn their keys only as they run. Such a script cannot lock its shards in ascending order, and it
// cannot start again either, because nothing can undo its first write. Two of them could wait for each other for ever.
//
// So only one transaction at a time may add shards to those that it has: the holder of the token. The token is
// Gates.global without the passes and the gates. Its holder keeps every shard until Release, which is two-phase
// locking, and others go on with the remaining shards.
//
// In a conflict, the holder of the token wins. Nobody else waits for a stalled shard while holding another one
// (lockSet). So before the holder waits out of order, it marks its own shards as stalled, and whoever is in the way
// backs off.
//
// The holder may also find that it needs everything, as for FLUSHALL. It then takes the passes and the gates, except
// for the passes of the owners that are waiting for one of its shards. Those owners would never give them up, but they
// cannot move either. They are overtaken: they get their shard after a global transaction that they did not expect.
// This works only for a direct wait. So an owner must not keep its pass while it waits for another owner that may be
// waiting for a stalled shard.

// LockWithToken is LockUnlessStalled that also takes the token. Other transactions, even global ones, may run before
// it returns.
func (l *Locks) LockWithToken(keys []Key) event.Event {
	global := &l.gates.global
	if !global.TryLock() {
		l.leaveGate()
		stall := global.LockUnlessStalled()
		l.gate.Lock()
		if stall.Exists() {
			return stall
		}
	}
	stall := l.lockSet(Set{}, keys, false)
	if stall.Exists() {
		global.Unlock()
	} else {
		l.mode = withToken
	}
	return stall
}

// HasToken reports whether l has the token, as a transaction with all shards does too.
func (l *Locks) HasToken() bool { return l.mode == withToken || l.mode == allShards }

// TokenStall returns the stall of a slow transaction that has the token, but not all shards, or else the zero Event.
// The caller holds a loop's gate.
func (gs *Gates) TokenStall() event.Event {
	if gs.Lending() {
		return event.Event{}
	}
	return gs.global.Stall()
}

// Extend adds the shards of keys to those of l, which has the token. The owner is present, and steps aside while it
// waits for a slow command.
func (l *Locks) Extend(keys []Key) {
	invariant.Assert(l.HasToken(), "adding shards needs the token")
	for _, k := range keys {
		if i := l.gates.ShardOf(k.Hash); !l.Holds(i) {
			l.lockOutOfOrder(i)
			l.set.add(i)
			l.gates.changeHolder(i, nil, l)
		}
	}
}

func (l *Locks) lockOutOfOrder(i int) {
	shard := l.gates.ShardMutex(i)
	if shard.TryLockSpinning() {
		return
	}
	l.markStalledFrom(i) // the holder of shard i can be waiting only for a higher one
	if shard.LockUnlessStalled().Exists() {
		l.StepAside(Working)
		shard.Lock()
		l.Resume()
	}
}

// markStalledFrom marks the shards of l as stalled whose number is at least first.
func (l *Locks) markStalledFrom(first int) {
	for i := range l.set.All {
		if i >= first {
			l.gates.shards[i].MarkStalled()
		}
	}
}

// ExtendToAll makes l, which has the token, a transaction with all shards. The owner is present, and steps aside while
// it waits for a slow command.
func (l *Locks) ExtendToAll() {
	invariant.Assert(l.HasToken(), "adding shards needs the token")
	if l.All() {
		return
	}
	gs := l.gates
	l.markStalledFrom(0) // whoever waits for one of them has a gate
	gs.kept = l.set
	var age thread.Age
	for {
		progress := gs.progress.Next()
		l.gate.Unlock()
		stall := gs.tryTakeGates()
		if !stall.Exists() {
			break
		}
		gs.Aging.Refused(&age)
		l.gate.Lock()
		l.StepAside(Working)
		ended := stall.Subscribe(gs.progress.Fire)
		progress.Await()
		ended.Cancel()
		l.Resume()
	}
	gs.Aging.Served(&age)
	for _, p := range gs.passes.Load() {
		if gs.isBlocked(p.owner) {
			p.owner.overtaken = true
		}
	}
	l.set = Set{}
	l.lockedAll()
}

// isBlocked reports whether the owner of g waits for a shard that ExtendToAll has kept.
func (gs *Gates) isBlocked(g *Gate) bool {
	awaited := g.awaited.Load()
	return awaited > 0 && gs.kept.has(int(awaited-1))
}

// Overtaken reports whether a script has had all shards while the owner was waiting for one, at any time since the
// owner took its gate. That script may have flushed or swapped databases, or dropped an index.
func (l *Locks) Overtaken() bool { return l.gate.overtaken }
