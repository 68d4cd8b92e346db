package keyspace

import (
	"slices"
	"sync"

	"sigrun/internal/sys/thread"
)

// Gate is a lock that an event loop or worker holds while it executes. A global Txn takes all
// gates, and so waits until nobody else executes.
type Gate struct {
	mu thread.Mutex
	_  [56]byte // a cache line of its own
}

// Lock takes the gate. Between Lock and Unlock its owner may open Txns.
func (g *Gate) Lock() { g.mu.Lock() }

// Unlock releases the gate, which lets global Txns run.
func (g *Gate) Unlock() { g.mu.Unlock() }

type gates struct {
	mu   sync.Mutex // held while gates are added or all are taken, so that two global Txns take them in turn
	all  []*Gate
	lent []*Gate   // by the global Txn that holds the others; see Txn.Lend
	over sync.Cond // of mu: signals the end of lending
}

// lock locks mu, and waits until no gates are lent.
func (gs *gates) lock() {
	gs.mu.Lock()
	for gs.lent != nil {
		gs.over.Wait()
	}
}

// NewGate returns a gate that every global Txn will take from now on.
func (ks *Keyspace) NewGate() *Gate {
	g := &Gate{}
	ks.gates.lock()
	defer ks.gates.mu.Unlock()
	ks.gates.all = append(ks.gates.all, g)
	return g
}

// DropGate removes an unlocked gate whose owner is gone.
func (ks *Keyspace) DropGate(g *Gate) {
	ks.gates.lock()
	defer ks.gates.mu.Unlock()
	ks.gates.remove(g)
}

// Exclude takes all gates for the holder of own, but locks no shard. Until Readmit, only Txns
// of that gate run, and several may do so at once. Others may run before Exclude returns.
func (ks *Keyspace) Exclude(own *Gate) {
	own.Unlock()
	ks.gates.takeAll()
}

// Readmit ends Exclude. Others may run before the caller holds own again.
func (ks *Keyspace) Readmit(own *Gate) {
	ks.gates.giveAll()
	own.Lock()
}

func (gs *gates) remove(g *Gate) {
	if i := slices.Index(gs.all, g); i >= 0 {
		gs.all = slices.Delete(gs.all, i, i+1)
	}
}

func (gs *gates) takeAll() {
	gs.lock()
	lockAll(gs.all)
}

// takeAllOrBorrow is takeAll for the owner of own, which has unlocked it. If own is lent, now or
// while this call waits, it takes only the lent gates and returns true. giveLent then releases
// them.
func (gs *gates) takeAllOrBorrow(own *Gate) (borrowed bool) {
	gs.mu.Lock()
	for gs.lent != nil {
		if slices.Contains(gs.lent, own) {
			lockAll(gs.lent)
			return true
		}
		gs.over.Wait()
	}
	lockAll(gs.all)
	return false
}

func (gs *gates) giveAll() {
	unlockAll(gs.all)
	if gs.lent != nil {
		gs.lent = nil
		gs.over.Broadcast()
	}
	gs.mu.Unlock()
}

// lend releases some gates until retake. The caller holds all gates.
func (gs *gates) lend(some []*Gate) {
	gs.lent = some
	gs.giveLent()
}

func (gs *gates) giveLent() {
	unlockAll(gs.lent)
	gs.mu.Unlock()
}

// retake takes the lent gates back. They count as lent, and may be released again, until giveAll.
func (gs *gates) retake() {
	gs.mu.Lock()
	lockAll(gs.lent)
}

func lockAll(all []*Gate) {
	for _, g := range all {
		g.mu.Lock()
	}
}

func unlockAll(all []*Gate) {
	for _, g := range all {
		g.mu.Unlock()
	}
}
