package waitlist

import (
	"testing"

	"sigrun/internal/storage/keyspace/locking"
	_ "sigrun/internal/testkit" // prints the hash seed
)

// Three clients move elements in a circle, between keys in the partitions 0, 1 and 2.
func TestWriterFindsThePartitionsOfAChainOfWaiters(t *testing.T) {
	var manager locking.Manager
	manager.Init(4, 0)
	workerLock := manager.NewWorkerLock()
	workerLock.Lock()
	locks, lists := workerLock.NewLocks(), New(&manager, 4)
	view := lists.NewView(&locks, func(locking.Key) (string, bool) { return "list", true })
	keys := []locking.Key{{Hash: 0}, {Hash: 1}, {Hash: 2}, {Hash: 0}}
	locks.LockAll()
	for i := range 3 {
		view.Await(&Waiter{Keys: keys[i : i+1], All: keys[i : i+2], Class: "list"})
	}
	locks.Release()

	locks.Lock(keys[:1])
	view.Changed(ReadyKey{Key: keys[0]})
	if _, ok := view.NextReady(); ok || !view.HasReady() {
		t.Fatal("the key must stay ready while its waiter's destination is not locked")
	}
	for missing := view.Missing(keys[:1]); len(missing) > 0; missing = view.Missing(keys[:1]) {
		locks.Relock(locks.Release, missing, true)
	}
	if !locks.HoldsAll(keys) || locks.Holds(3) {
		t.Fatal("the writer has not locked exactly the partitions of the chain")
	}
	for k, ok := view.NextReady(); ok; k, ok = view.NextReady() {
		view.EachWaiter(k, func(b *Waiter) bool {
			view.Forget(b)
			view.Changed(ReadyKey{Key: b.All[1]})
			return true
		})
	}
	if lists.Keys() != 0 {
		t.Errorf("%d keys still have waiters", lists.Keys())
	}
}

func TestOneNameInManyDatabases(t *testing.T) {
	var manager locking.Manager
	manager.Init(1, 0)
	workerLock := manager.NewWorkerLock()
	workerLock.Lock()
	locks, lists := workerLock.NewLocks(), New(&manager, 1)
	view := lists.NewView(&locks, func(locking.Key) (string, bool) { return "list", true })
	locks.LockAll()
	keys, waiters := []locking.Key{{B: []byte("b")}, {B: []byte("a")}}, make([]Waiter, 101) // the hashes collide
	for i := range waiters {
		waiters[i] = Waiter{Keys: keys, All: keys, DB: i * 37 % len(waiters), Class: "list"}
		view.Await(&waiters[i])
	}
	for i := range waiters {
		var found []*Waiter
		for _, k := range keys {
			view.EachWaiter(ReadyKey{k, waiters[i].DB}, func(b *Waiter) bool {
				found = append(found, b)
				return true
			})
		}
		if len(found) != 2 || found[0] != &waiters[i] || found[1] != &waiters[i] {
			t.Fatalf("database %d has %d waiters, want its own one for each key", waiters[i].DB, len(found))
		}
		view.Forget(&waiters[i])
	}
	if lists.Keys() != 0 {
		t.Errorf("%d keys still have waiters", lists.Keys())
	}
}
