package keyspace

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/sys/thread"
)

// Gate is a lock that an event loop or worker holds while it executes. A global Txn takes all
// gates, and so waits until nobody else executes. A gate is held only briefly: an owner that takes
// long steps aside (see aside.go).
type Gate struct {
	// Preempted, unless nil, is called when the owner steps aside, before the gate is unlocked. global
	// says that it has locked all shards. It may run on another goroutine, beside the owner's preemptible section.
	Preempted func(global bool)
	// Waiting, unless nil, is called by an owner that is InSlices before it waits for a stalled shard.
	Waiting func()

	mu    *thread.Mutex // the workers of one loop share it
	gates *Gates
	state atomic.Int64  // present, aside, or the time at which a preemptible section began
	pass  *thread.Mutex // held from stepping aside until Unlock; otherwise nil
	holds shardSet      // what the owner had locked when its section began

	inSlices bool // only the owner uses it
}

// paddedMutex has a cache line of its own.
type paddedMutex struct {
	thread.Mutex
	_ [40]byte
}

func (gs *Gates) newGate() *Gate { return &Gate{mu: &new(paddedMutex).Mutex, gates: gs} }

// Lock takes the gate. Between Lock and Unlock its owner may open Txns.
func (g *Gate) Lock() { g.mu.Lock() }

// Unlock releases the gate, which lets global Txns run. The owner has no shard locked.
func (g *Gate) Unlock() {
	if g.pass != nil {
		g.returnPass()
	}
	g.mu.Unlock()
}

// Sibling returns a gate for another worker of the same loop. Only one of them can be locked at a time.
func (g *Gate) Sibling() *Gate { return &Gate{mu: g.mu, gates: g.gates} }

// LockUnlessWithheld is Lock for a visitor that holds nothing. It gives up where it would have to wait for the end of
// a slow global Txn, which lends only the gates of the loops.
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

// Gates is all gates of a keyspace. Its locks are taken in this order: global, the passes, the gates of
// the loops, the other gates, the shards.
//
// An owner that has stepped aside goes against that order: it waits for its gate while it holds shards.
// That cannot deadlock, because those shards are marked as stalled. Whoever holds a gate never waits for a
// stalled shard: it gives up, or unlocks its gate first. A global Txn does not lock any shard before it has
// the pass of each such owner.
type Gates struct {
	// Lent, unless nil, is called with all gates taken: with true before a global Txn first lends the
	// gates of the loops, and with false when that Txn ends. Set it before the first Txn.
	Lent func(bool)
	// Aging keeps slow commands from starving those that wait for them.
	Aging thread.Aging

	ks     *Keyspace
	global thread.Mutex                    // held by the one global Txn, and while gates are added or removed
	loops  []*thread.Mutex                 // they can be lent; complete before the first Txn
	others atomic.Pointer[[]*thread.Mutex] // replaced, never changed

	// These change with all gates taken.
	lent     atomic.Bool // the global Txn has lent the gates of the loops at some time, and has not ended
	fenced   bool        // it has locked each shard as well
	excluded bool        // between Exclude and Readmit

	passMu    sync.Mutex
	passes    []*thread.Mutex // of the owners that have stepped aside
	passCount atomic.Int32    // len(passes)
	taken     []*thread.Mutex // the passes that the global Txn holds
}

func (gs *Gates) init(ks *Keyspace) {
	gs.ks = ks
	gs.others.Store(new([]*thread.Mutex))
}

// NewLoopGate is NewGate for an owner that must go on while a global Txn is slow; see
// Locks.StepAside. Call it before the first Txn.
func (gs *Gates) NewLoopGate() *Gate {
	g := gs.newGate()
	gs.loops = append(gs.loops, g.mu)
	return g
}

// NewGate returns a gate that every global Txn will take from now on.
func (ks *Keyspace) NewGate() *Gate {
	gs := &ks.Gates
	g := gs.newGate()
	gs.global.Lock()
	defer gs.global.Unlock()
	gs.add(g)
	return g
}

// DropGate removes an unlocked gate whose owner is gone.
func (ks *Keyspace) DropGate(g *Gate) {
	gs := &ks.Gates
	gs.global.Lock()
	defer gs.global.Unlock()
	gs.remove(g)
}

func (gs *Gates) add(g *Gate) {
	gs.others.Store(new(append(slices.Clone(*gs.others.Load()), g.mu)))
}

func (gs *Gates) remove(g *Gate) {
	isGate := func(m *thread.Mutex) bool { return m == g.mu }
	gs.others.Store(new(slices.DeleteFunc(slices.Clone(*gs.others.Load()), isGate)))
}

// Exclude takes all gates for the holder of own, but locks no shard. Until Readmit, only Txns
// of that gate run, and several may do so at once. Others may run before Exclude returns.
func (ks *Keyspace) Exclude(own *Gate) {
	own.Unlock()
	ks.Gates.takeAll()
	ks.Gates.excluded = true
}

// Readmit ends Exclude. Others may run before the caller holds own again.
func (ks *Keyspace) Readmit(own *Gate) {
	ks.Gates.excluded = false
	ks.Gates.giveAll()
	own.Lock()
}

// takeAll takes all gates, however long that takes. It holds none while it waits for a slow command.
func (gs *Gates) takeAll() {
	var age thread.Age
	for stall := gs.tryTakeAll(); stall.Exists(); stall = gs.tryTakeAll() {
		gs.Aging.Refused(&age)
		stall.Await()
	}
	gs.Aging.Served(&age)
}

// tryTakeAll takes all gates, or returns what it would have to wait long for.
func (gs *Gates) tryTakeAll() event.Event {
	if stall := gs.global.LockUnlessStalled(); stall.Exists() {
		return stall
	}
	for {
		if stall := gs.takePasses(); stall.Exists() {
			gs.global.Unlock()
			return stall
		}
		lockAll(gs.loops)
		lockAll(*gs.others.Load())
		if gs.hasAllPasses() {
			return event.Event{}
		}
		gs.giveGates() // somebody stepped aside meanwhile
	}
}

func (gs *Gates) giveAll() {
	if gs.lent.Load() {
		gs.endLending()
	}
	gs.giveGates()
	gs.global.Unlock()
}

func (gs *Gates) giveGates() {
	unlockAll(*gs.others.Load())
	unlockAll(gs.loops)
	gs.givePasses()
}

// observe takes the gates that can be had during a slow command, and returns those that are not the
// loops'. If the gates of the loops are lent, the global Txn keeps the others idle.
func (gs *Gates) observe() (others []*thread.Mutex) {
	lockAll(gs.loops)
	if !gs.lent.Load() {
		others = *gs.others.Load()
		lockAll(others)
	}
	return others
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
