package keyspace

import (
	"fmt"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// TestWatchers compares many watchers of a few keys with a model.
func TestWatchers(t *testing.T) {
	f := newFixture(t)
	r := rng.New(1)
	f.LockAll()
	defer f.Unlock()
	keys := make([]Key, 24)
	for i := range keys {
		keys[i] = KeyOf(fmt.Appendf(nil, "key %d", i))
	}
	watchers := make([]Watcher, 12)
	model := make([]map[int]bool, len(watchers)) // the keys that each watcher watches
	touched := make([]bool, len(watchers))
	for i := range model {
		model[i] = map[int]bool{}
	}
	for step := range 20_000 {
		n, k := int(r.Uint64n(uint64(len(watchers)))), int(r.Uint64n(uint64(len(keys))))
		switch r.Uint64n(20) {
		case 0:
			watchers[n].Unwatch()
			clear(model[n])
			touched[n] = false
		case 1:
			f.Strings().Set(keys[k], []byte("v"), NoExpiry)
			for i := range model {
				touched[i] = touched[i] || model[i][k]
			}
		default:
			f.Watch(&watchers[n], keys[k])
			model[n][k] = true
		}
		watched := map[int]bool{}
		for i := range model {
			if got := watchers[i].Changed(f.Txn); got != touched[i] {
				t.Fatalf("step %d: watcher %d: Changed = %v, want %v", step, i, got, touched[i])
			}
			if watchers[i].Len() != len(model[i]) {
				t.Fatalf("step %d: watcher %d watches %d keys, want %d", step, i, watchers[i].Len(), len(model[i]))
			}
			for k := range model[i] {
				watched[k] = true
			}
		}
		if watchedKeys(f.Txn) != len(watched) {
			t.Fatalf("step %d: %d keys are watched, want %d", step, watchedKeys(f.Txn), len(watched))
		}
	}
}

// TestWatchMany has one client watch many keys, and many clients watch one key. A quadratic algorithm would time out.
func TestWatchMany(t *testing.T) {
	testkit.Slow(t)
	const many = 300_000
	f := newFixture(t)
	f.LockAll()
	defer f.Unlock()
	var w Watcher
	for i := range many {
		f.Watch(&w, KeyOf(fmt.Appendf(nil, "%d", i)))
	}
	w.Unwatch()
	watchers := make([]Watcher, many)
	for i := range watchers {
		f.Watch(&watchers[i], KeyOf([]byte("k")))
	}
	for i := range watchers {
		watchers[i].Unwatch()
	}
	if n := watchedKeys(f.Txn); n != 0 {
		t.Errorf("%d keys are still watched", n)
	}
}

// TestWatchElsewhere changes a watched key while its watcher is busy in another partition, for the race detector to
// check.
func TestWatchElsewhere(t *testing.T) {
	f := newFixture(t)
	gone, other := KeyOf([]byte("gone")), KeyOf([]byte("other"))
	for i := 0; ; i++ {
		other = KeyOf(fmt.Appendf(nil, "other %d", i))
		a := f.ks.PartitionOf(gone.Hash)
		if b := f.ks.PartitionOf(other.Hash); a != b {
			break
		}
	}
	f.Locks.LockOne(gone.Hash)
	f.Strings().Set(gone, []byte("v"), f.Now()-1)
	var w Watcher
	f.Watch(&w, gone)
	f.Unlock()

	done := make(chan struct{})
	go func() {
		defer close(done)
		g := f.ks.NewWorkerLock()
		g.Lock()
		defer g.Unlock()
		tx := f.ks.NewTxn(g, nil)
		tx.Locks.LockOne(gone.Hash)
		defer tx.Unlock()
		if tx.Exists(gone) {
			t.Error("an expired key is there")
		}
	}()
	f.Locks.LockOne(other.Hash)
	f.Watch(&w, other)
	f.Unlock()
	<-done
	f.Lock([]Key{gone, other})
	if w.Changed(f.Txn) {
		t.Error("deleting a key that had expired before WATCH counts as a change")
	}
	w.Unwatch()
	f.Unlock()
}

func watchedKeys(t *Txn) int {
	var c KeyCounts
	c.Update(t)
	_, n := c.Totals()
	return n
}
