package keyspace

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

// oneLoop is a loop with two workers: slow steps aside, and quick goes on in its place. Both run on
// the test's goroutine, so a wait that should not happen is a deadlock.
type oneLoop struct {
	ks          *Keyspace
	slow, quick *Txn
	busy, free  []Key // a key each, in different shards
}

// newOneLoop returns a loop whose slow worker has the gate.
func newOneLoop(t *testing.T) *oneLoop {
	ks, err := New(Options{Databases: 2, Shards: 8, Clock: clock.NewManual(1e15)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ks.Close() })
	gate := ks.Gates.NewLoopGate()
	l := &oneLoop{ks: ks, slow: ks.NewTxn(gate, nil), quick: ks.NewTxn(gate.Sibling(), nil)}

	l.busy = []Key{KeyOf([]byte("busy"))}
	busyShard, _ := ks.shardOf(l.busy[0].Hash)
	for i := 0; l.free == nil; i++ {
		k := KeyOf(fmt.Append(nil, i))
		if shard, _ := ks.shardOf(k.Hash); shard != busyShard {
			l.free = []Key{k}
		}
	}
	gate.Lock()
	return l
}

// preempt makes the slow worker step aside, and gives the gate to the quick one.
func (l *oneLoop) preempt() {
	l.slow.Locks.AllowPreemption(1)
	l.slow.Locks.gate.Preempt(1)
	l.quick.Locks.gate.Lock()
}

// finish ends the slow worker's Txn. The quick one has the gate before and after.
func (l *oneLoop) finish() {
	l.quick.Locks.gate.Unlock()
	l.slow.Locks.Resume()
	l.slow.Unlock()
	l.slow.Locks.gate.Unlock()
	l.quick.Locks.gate.Lock()
}

// canLock reports whether the quick worker gets the shards of keys, or all shards if there are no keys.
func (l *oneLoop) canLock(keys ...Key) bool {
	locks := &l.quick.Locks
	if len(keys) == 0 {
		locks.LockAllUnlessStalled()
	} else {
		locks.LockUnlessStalled(keys)
	}
	held := locks.Held()
	if held {
		l.quick.Unlock()
	}
	return held
}

func (l *oneLoop) expectLocks(t *testing.T, free, busy, all bool) {
	t.Helper()
	got := []bool{l.canLock(l.free...), l.canLock(l.busy...), l.canLock(l.free[0], l.busy[0]), l.canLock()}
	if want := []bool{free, busy, free && busy, all}; !slices.Equal(got, want) {
		t.Fatalf("can lock the free key, the busy one, both, and all: %v, want %v", got, want)
	}
}

func TestPreemptedOwnerKeepsItsShards(t *testing.T) {
	l := newOneLoop(t)
	l.slow.Lock(l.busy)
	l.preempt()
	if shard, _ := l.ks.shardOf(l.busy[0].Hash); !l.ks.shards[shard].mu.Stall().Exists() {
		t.Fatal("the shard is not marked as stalled, so the first to want it would wait")
	}
	l.expectLocks(t, true, false, false)

	stall := l.quick.Locks.LockUnlessStalled(l.busy)
	if stall.Fired() {
		t.Fatal("the stall has ended before the Txn")
	}
	l.finish()
	if !stall.Fired() {
		t.Fatal("the stall has not ended with the Txn")
	}
	l.expectLocks(t, true, true, true)
}

func TestGlobalTxnLendsOnlyTheGates(t *testing.T) {
	l := newOneLoop(t)
	var lent []bool
	l.ks.Gates.Lent = func(on bool) { lent = append(lent, on) }
	l.slow.LockAll()
	l.preempt()
	l.expectLocks(t, false, false, false)

	l.quick.Locks.Observe()
	if l.quick.Locks.All() {
		t.Fatal("an observer has the shards of an unfinished Txn")
	}
	l.quick.Unlock()

	l.finish()
	l.expectLocks(t, true, true, true)
	if !slices.Equal(lent, []bool{true, false}) {
		t.Fatalf("Lent was called with %v", lent)
	}
}

// The monitor may have seen the start of a command that has ended since.
func TestLatePreemptionDoesNothing(t *testing.T) {
	locks := &newOneLoop(t).slow.Locks
	locks.AllowPreemption(1)
	locks.EndPreemption()
	locks.gate.Preempt(1)
	locks.AllowPreemption(2)
	locks.gate.Preempt(1)
	if since, isPresent := locks.EndPreemption(); since != 2 || !isPresent {
		t.Fatalf("EndPreemption = %d, %t", since, isPresent)
	}
}

func TestGlobalTxnRunsBetweenSlices(t *testing.T) {
	l := newOneLoop(t)
	l.slow.Locks.StepAside(InSlices)
	ran := make(chan struct{})
	go func() {
		l.quick.Locks.gate.Lock()
		l.quick.LockAll()
		close(ran)
		l.quick.Unlock()
		l.quick.Locks.gate.Unlock()
	}()
	testkit.Eventually(t, "the global Txn waits", l.slow.Locks.gate.pass.Wanted)
	select {
	case <-ran:
		t.Fatal("the global Txn ran during a slice")
	default:
	}
	l.slow.Locks.BetweenSlices(func(bool) { <-ran })
	l.slow.Locks.Resume()
}

// A long read that waits for a slow command must not pass that wait on to others.
func TestLongReadIsStalledWhileItWaitsForAShard(t *testing.T) {
	l := newOneLoop(t)
	gate := l.slow.Locks.gate
	reader := l.ks.NewTxn(gate.Sibling(), nil)
	var waits atomic.Bool
	reader.Locks.gate.Waiting = func() { waits.Store(true) }

	gate.Unlock()
	reader.Locks.gate.Lock()
	reader.Locks.StepAside(InSlices) // its pass is the first that a global Txn meets
	pass := reader.Locks.gate.pass
	gate.Lock()
	l.slow.Lock(l.busy)
	l.preempt()

	var reading sync.WaitGroup
	reading.Go(func() {
		reader.Lock(l.busy)
		reader.Unlock()
		reader.Locks.BetweenSlices(func(bool) {})
	})
	testkit.Eventually(t, "the read says that it waits", waits.Load)
	l.expectLocks(t, true, false, false)
	l.finish()
	reading.Wait()
	if pass.Stall().Exists() {
		t.Fatal("the pass is still stalled after the slice")
	}
}

func TestCensusRemembersAHeldShard(t *testing.T) {
	l := newOneLoop(t)
	var census Census
	expectKeys := func(want int) {
		t.Helper()
		census.Update(l.quick, true)
		dbs, _ := census.Totals()
		if len(dbs) != 1 || dbs[0].Keys != want {
			t.Fatalf("counted %+v, want %d keys", dbs, want)
		}
	}
	l.slow.Lock(l.busy)
	l.slow.Strings().Set(l.busy[0], []byte("v"), NoExpiry)
	l.slow.Unlock()
	expectKeys(1)

	l.slow.Lock(l.busy)
	l.slow.Delete(l.busy[0])
	l.preempt()
	l.quick.Lock(l.free)
	l.quick.Strings().Set(l.free[0], []byte("v"), NoExpiry)
	l.quick.Unlock()
	expectKeys(2)

	l.finish()
	expectKeys(1)
}
