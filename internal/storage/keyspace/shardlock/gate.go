package shardlock

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/cowlist"
	"sigrun/internal/sys/thread"
)

// Gates is the locks of one keyspace. It is safe for concurrent use after Init.
type Gates struct {
	// Lent, unless nil, is called with all gates taken: with true before a global transaction first lends the
	// gates of the loops, and with false when it ends. Set it before the first transaction.
	Lent func(bool)
	// Aging keeps slow commands from starving the transactions that wait for them.
	Aging thread.Aging

	global paddedMutex                 // held by the one global transaction, and while a gate is added or dropped
	passes cowlist.List[*thread.Mutex] // one is added only under a gate
	loops  []*thread.Mutex             // the gates that can be lent; complete before the first transaction
	others cowlist.List[*thread.Mutex]
	shards []paddedMutex

	shift     uint // where the number of the shard is in a hash
	lockedAll func()
	holders   []atomic.Pointer[Locks] // by shard; kept only in builds with invariants

	// These belong to the holder of global.
	lent     atomic.Bool     // it has lent the gates of the loops at least once
	fenced   bool            // it has locked the mutex of each shard
	excluded bool            // it is between Exclude and Readmit
	taken    []*thread.Mutex // the passes that it holds
}

// paddedMutex shares no cache line with what follows it.
type paddedMutex struct {
	thread.Mutex
	_ [64]byte
}

// Init makes the locks of n shards. The bits of a hash from shift on select its shard. lockedAll is called whenever a
// transaction has locked all shards.
func (gs *Gates) Init(n int, shift uint, lockedAll func()) {
	invariant.Assert(n > 0 && n <= MaxShards && n&(n-1) == 0, "the number of shards is no power of two up to MaxShards")
	gs.shards, gs.holders = make([]paddedMutex, n), make([]atomic.Pointer[Locks], n)
	gs.shift, gs.lockedAll = shift, lockedAll
}

// ShardOf returns the number of the shard that a hash selects.
func (gs *Gates) ShardOf(hash uint64) int { return int(hash>>(gs.shift&63)) & (len(gs.shards) - 1) }

// ShardMutex returns the mutex of shard i, for brief work outside of a transaction, such as prefetching. Whoever locks
// it holds a gate, and must not use Mutex.Lock, which could wait for a slow command.
func (gs *Gates) ShardMutex(i int) *thread.Mutex { return &gs.shards[i].Mutex }

// Gate is the lock that an event loop or a background worker, its owner, holds while it executes.
type Gate struct {
	// Preempted, unless nil, is called when the owner steps aside, before the gate is unlocked. global says that the
	// owner has locked all shards. The call may come from another goroutine, while the owner goes on working.
	Preempted func(global bool)
	// Waiting, unless nil, is called by an owner that is InSlices before it waits for a stalled shard.
	Waiting func()

	mu    *thread.Mutex // the workers of one loop share it
	gates *Gates
	state atomic.Int64  // present, aside, or the time at which a preemptible section began
	pass  *thread.Mutex // held from stepping aside until Unlock; otherwise nil
	holds holding       // a copy for the goroutine that preempts, made when the section began

	inSlices bool // only the owner uses it
}

func (gs *Gates) newGate() *Gate { return &Gate{mu: &new(paddedMutex).Mutex, gates: gs} }

// NewLoopGate is NewGate for an owner that must go on while a global transaction is slow. Call it before the first
// transaction.
func (gs *Gates) NewLoopGate() *Gate {
	g := gs.newGate()
	gs.loops = append(gs.loops, g.mu)
	return g
}

// NewGate returns a gate that every global transaction will take from now on. The caller holds no gate.
func (gs *Gates) NewGate() *Gate {
	g := gs.newGate()
	gs.global.Lock()
	defer gs.global.Unlock()
	gs.others.Add(g.mu)
	return g
}

// NewGate is Gates.NewGate for a global transaction. The gate is taken like all others, until Release.
func (l *Locks) NewGate() *Gate {
	invariant.Assert(l.All(), "adding a gate needs all shards")
	g := l.gates.newGate()
	g.Lock()
	l.gates.others.Add(g.mu)
	return g
}

// DropGate removes a gate whose owner is done. The caller holds no gate.
func (gs *Gates) DropGate(g *Gate) {
	gs.global.Lock()
	defer gs.global.Unlock()
	gs.others.Remove(g.mu)
}

// Sibling returns a gate for another worker of the same loop. Only one of them can be locked at a time.
func (g *Gate) Sibling() *Gate { return &Gate{mu: g.mu, gates: g.gates} }

// Lock takes the gate. Between Lock and Unlock its owner may lock shards.
func (g *Gate) Lock() { g.mu.Lock() }

// Unlock releases the gate, and the pass if there is one. The owner is present and has no shard locked.
func (g *Gate) Unlock() {
	invariant.Assert(g.state.Load() == present, "a gate is unlocked in a preemptible section")
	if g.pass != nil {
		g.gates.passes.Remove(g.pass)
		g.pass.Unlock()
		g.pass = nil
	}
	g.mu.Unlock()
}

// LockUnlessWithheld is Lock for a visitor that holds nothing. It returns false instead of waiting for the end of a
// slow global transaction, which lends only the gates of the loops.
func (g *Gate) LockUnlessWithheld() bool {
	gs := g.gates
	if !slices.Contains(gs.loops, g.mu) {
		if gs.global.LockUnlessStalled().Exists() {
			return false
		}
		defer gs.global.Unlock()
	}
	g.Lock()
	return true
}

// Exclude takes all gates for the holder of own, but locks no shard. Until Readmit, only transactions of that gate run,
// and several may do so at once. Others may run before Exclude returns.
func (gs *Gates) Exclude(own *Gate) {
	own.Unlock()
	gs.takeAll()
	gs.excluded = true
}

// Readmit ends Exclude. Others may run before the caller holds own again.
func (gs *Gates) Readmit(own *Gate) {
	invariant.Assert(gs.excluded, "Readmit without Exclude")
	gs.excluded = false
	gs.giveAll()
	own.Lock()
}

// takeAll takes global, the passes and the gates. It holds none of them while it waits for a slow command.
func (gs *Gates) takeAll() {
	var age thread.Age
	for stall := gs.tryTakeAll(); stall.Exists(); stall = gs.tryTakeAll() {
		gs.Aging.Refused(&age)
		stall.Await()
	}
	gs.Aging.Served(&age)
}

// tryTakeAll is takeAll, but returns the stall of a slow command instead of waiting for it.
func (gs *Gates) tryTakeAll() event.Event {
	if stall := gs.global.LockUnlessStalled(); stall.Exists() {
		return stall
	}
	invariant.Assert(!gs.fenced && !gs.excluded, "the last global transaction has not ended")
	for {
		gs.taken = gs.passes.Load()
		for i, pass := range gs.taken {
			if stall := pass.LockUnlessStalled(); stall.Exists() {
				unlockAll(gs.taken[:i])
				gs.global.Unlock()
				return stall
			}
		}
		lockAll(gs.loops)
		lockAll(gs.others.Load())
		if !slices.ContainsFunc(gs.passes.Load(), gs.lacksPass) {
			return event.Event{}
		}
		// An owner has stepped aside meanwhile. It needs its gate before it can give up its pass.
		gs.giveGates()
	}
}

func (gs *Gates) lacksPass(pass *thread.Mutex) bool { return !slices.Contains(gs.taken, pass) }

// giveAll undoes takeAll.
func (gs *Gates) giveAll() {
	gs.setFenced(false)
	gs.setLent(false)
	gs.giveGates()
	gs.global.Unlock()
}

func (gs *Gates) giveGates() {
	unlockAll(gs.others.Load())
	unlockAll(gs.loops)
	unlockAll(gs.taken)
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
