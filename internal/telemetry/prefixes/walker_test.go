package prefixes

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

var allKeys = []string{"*"}

// heldWalker returns a Walker whose walks make no step until release is called.
func heldWalker(t *testing.T, loading *atomic.Bool) (k *Walker, release func()) {
	ks, err := keyspace.New(keyspace.Options{Databases: 16, Partitions: 4, Clock: clock.Real})
	testkit.NoError(t, err)
	released := make(chan struct{})
	k = &Walker{Keyspace: ks, Loading: func() bool {
		<-released
		return loading.Load()
	}}
	release = sync.OnceFunc(func() { close(released) })
	t.Cleanup(func() {
		release()
		k.Close()
		testkit.NoError(t, ks.Close())
	})
	return k, release
}

func TestWalksAreSharedAndBounded(t *testing.T) {
	k, release := heldWalker(t, new(atomic.Bool))
	q := Query{Separator: ":"}
	first := k.Join(q, "ada", allKeys, 0)
	if k.Join(q, "ada", allKeys, 0) != first || k.Join(q, "ada", []string{"app:*"}, 0) == first {
		t.Error("a walk must be shared by exactly those with the same rights")
	}
	for db := 2; db <= MaxWalks; db++ {
		w := k.Join(Query{DB: db, Separator: ":"}, strconv.Itoa(db), allKeys, 0)
		if (w == nil) != (db == MaxWalks) {
			t.Errorf("walk %d = %v, want nil only beyond %d walks", db+1, w, MaxWalks)
		}
	}
	release()
	testkit.Eventually(t, "the end of the walk", first.Ended)
	if k.Join(q, "ada", allKeys, time.Hour) != first || k.Join(q, "ada", allKeys, 0) == first {
		t.Error("Join must reuse a result if and only if it is younger than maxAge")
	}
	testkit.Eventually(t, "room", func() bool { return k.Join(Query{Separator: "/"}, "ada", allKeys, 0) != nil })
}

func TestWalksEndEarly(t *testing.T) {
	var loading atomic.Bool
	k, release := heldWalker(t, &loading)
	before := clock.Real.Mono()
	w := k.Join(Query{Separator: ":"}, "ada", allKeys, 0)
	k.Expire(before.Add(keepRunning))
	if w.Ended() {
		t.Error("a wanted walk has ended")
	}
	k.Expire(clock.Real.Mono().Add(keepRunning) + 1)
	if !w.Dropped() {
		t.Error("an unwanted walk goes on")
	}
	w = k.Join(Query{Separator: ":"}, "ada", allKeys, 0)
	loading.Store(true)
	release()
	testkit.Eventually(t, "the end of a walk during a load", w.Dropped)
}

func TestOneUserLeavesRoom(t *testing.T) {
	k, _ := heldWalker(t, new(atomic.Bool))
	for db := range MaxWalks {
		k.Join(Query{DB: db, Separator: ":"}, "app", allKeys, 0)
	}
	if k.Join(Query{Separator: "/"}, "admin", allKeys, 0) == nil {
		t.Error("one user has taken all walks")
	}
}

func TestSwapEndsOnlyTheWalksOfItsDatabases(t *testing.T) {
	k, release := heldWalker(t, new(atomic.Bool))
	workerLock := k.Keyspace.NewWorkerLock()
	tx := k.Keyspace.NewTxn(workerLock, nil)
	workerLock.Lock()
	queries := []Query{{DB: 1, Separator: ":"}, {DB: 2, Separator: ":"}}
	for i := range queries {
		tx.Select(queries[i].DB)
		queries[i].Generation.Watch(tx)
	}
	tx.LockAll()
	tx.Global().Swap(0, 1)
	tx.Unlock()
	workerLock.Unlock()
	release()

	swapped := k.Join(queries[0], "ada", allKeys, 0)
	other := k.Join(queries[1], "ada", allKeys, 0)
	testkit.Eventually(t, "the end of both walks", func() bool { return swapped.Ended() && other.Ended() })
	if !swapped.Dropped() || other.Dropped() {
		t.Errorf("Dropped = %v for the swapped database, %v for another, want true, false",
			swapped.Dropped(), other.Dropped())
	}
}

func TestWalksShareTimeAndNotSteps(t *testing.T) {
	k := &Walker{running: true} // start no goroutine; the test schedules the steps
	costly := k.Join(Query{Separator: ":"}, "eve", allKeys, 0)
	k.charge(costly, time.Hour) // time used while running alone must not count against a walk
	cheap := k.Join(Query{Separator: "/"}, "ada", allKeys, 0)
	cost := map[*Walk]time.Duration{costly: 1000, cheap: 1}
	steps := map[*Walk]int{}
	for range 10 * 1001 {
		w := k.next()
		steps[w]++
		k.charge(w, cost[w])
	}
	if steps[costly] != 10 {
		t.Errorf("the costly walk got %d steps, want 10 (the cheap one got %d)", steps[costly], steps[cheap])
	}
}

func TestWalkSleepsWhileItsPartitionIsHeld(t *testing.T) {
	k, release := heldWalker(t, new(atomic.Bool))
	workerLock := k.Keyspace.NewWorkerLock()
	tx := k.Keyspace.NewTxn(workerLock, nil)
	workerLock.Lock()
	tx.Locks.LockPartition(2)
	unlock := sync.OnceFunc(func() {
		tx.Unlock()
		workerLock.Unlock()
	})
	defer unlock()
	release()
	w := k.Join(Query{Separator: ":"}, "ada", allKeys, 0)
	testkit.Eventually(t, "the walker to stop halfway", func() bool {
		k.mu.Lock()
		defer k.mu.Unlock()
		return !k.running && w.Result().Progress == 0.5
	})
	unlock()
	testkit.Eventually(t, "the end of the walk", w.Ended)
}
