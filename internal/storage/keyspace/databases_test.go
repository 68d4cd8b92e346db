package keyspace

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"sigrun/internal/base/clock"
)

// billions of databases are allowed, and cost what is used of them.
func newBillions(t *testing.T) (*Keyspace, *Txn) {
	t.Helper()
	ks, err := New(Options{Databases: 1<<31 - 1, Partitions: 8, Clock: clock.NewManual(1e15)})
	if err != nil {
		t.Fatal(err)
	}
	g := ks.NewWorkerLock()
	g.Lock()
	t.Cleanup(func() {
		g.Unlock()
		if err := ks.Close(); err != nil {
			t.Error(err)
		}
	})
	return ks, ks.NewTxn(g, nil)
}

func TestManyDatabases(t *testing.T) {
	ks, tx := newBillions(t)
	dbs := []int{0, nearDatabases - 1, 1<<31 - 2, nearDatabases, 1_000_000}
	k := KeyOf([]byte("k"))
	for _, db := range dbs {
		tx.Select(db)
		if tx.DB() != db {
			t.Fatalf("database %d selected, not %d", tx.DB(), db)
		}
		tx.Locks.LockOne(k.Hash)
		tx.Strings().Set(k, fmt.Appendf(nil, "%d", db), NoExpiry)
		tx.Unlock()
	}
	value := func(db int) string {
		tx.Select(db)
		tx.Locks.LockOne(k.Hash)
		defer tx.Unlock()
		o, ok := tx.LookupRead(k)
		if !ok {
			return ""
		}
		return string(o.AppendString(nil))
	}
	for _, db := range dbs {
		if got := value(db); got != fmt.Sprint(db) {
			t.Errorf("database %d has %q", db, got)
		}
	}
	tx.LockAll()
	if err := tx.Global().Check(); err != nil {
		t.Error(err)
	}
	with := 0
	for _, db := range ks.InUse() {
		tx.Select(db)
		if n := tx.Database().Len(); n > 0 {
			with++
		}
	}
	if with != len(dbs) || !slices.IsSorted(ks.InUse()) {
		t.Errorf("%d databases have keys, not %d", with, len(dbs))
	}
	tx.Global().Swap(1_000_000, 2_000_000) // the latter is new
	tx.Global().Flush(1<<31-2, false)
	tx.Global().Flush(3_000_000, false) // was never used
	tx.Select(4_000_000)                // is new while all partitions are locked
	if n := tx.Database().Len(); n != 0 {
		t.Errorf("a new database has %d keys", n)
	}
	tx.Unlock()
	for db, want := range map[int]string{
		1_000_000: "", 2_000_000: "1000000", 1<<31 - 2: "", nearDatabases: fmt.Sprint(nearDatabases),
	} {
		if got := value(db); got != want {
			t.Errorf("database %d has %q, not %q", db, got, want)
		}
	}
	tx.LockAll()
	tx.Global().Flush(-1, false)
	if n := ks.Used(); n != 0 {
		t.Errorf("%d bytes are left", n)
	}
	tx.Unlock()
}

// TestFarWatch watches keys of databases whose slot is not their number.
func TestFarWatch(t *testing.T) {
	_, tx := newBillions(t)
	k := KeyOf([]byte("k"))
	steps := []struct {
		name string
		do   func()
		want bool
	}{
		{"set", func() { tx.Strings().Set(k, []byte("v"), NoExpiry) }, true},
		{"set elsewhere", func() { tx.Select(600); tx.Strings().Set(k, []byte("v"), NoExpiry) }, false},
		{"swapped", func() { tx.Global().Swap(500, 600) }, true},
		{"others swapped", func() { tx.Global().Swap(nearDatabases, nearDatabases+1) }, false},
		{"flushed", func() { tx.Global().Flush(500, false) }, true},
	}
	tx.LockAll()
	defer tx.Unlock()
	for _, s := range steps {
		var w Watcher
		tx.Select(500)
		tx.Watch(&w, k)
		s.do()
		if got := w.Changed(tx); got != s.want {
			t.Errorf("%s: changed is %v", s.name, got)
		}
		w.Unwatch()
	}
	tx.Global().Flush(-1, false)
}

// TestNewDatabases has several select new databases, touch near ones and enter
// all partitions at the same time: the race detector looks on.
func TestNewDatabases(t *testing.T) {
	ks, tx := newBillions(t)
	const each = 200
	var all sync.WaitGroup
	for n := range 3 {
		all.Go(func() {
			g := ks.NewWorkerLock()
			defer ks.DropWorkerLock(g)
			g.Lock()
			defer g.Unlock()
			tx := ks.NewTxn(g, nil)
			for i := range each {
				k := KeyOf(fmt.Appendf(nil, "%d", i))
				ks.Prefetcher().Bucket(n, k.Hash)
				tx.Select(1000 + i*(1+n))
				tx.Locks.LockOne(k.Hash)
				tx.Strings().Set(k, []byte("v"), NoExpiry)
				tx.Unlock()
				if i%32 == 0 {
					tx.LockAll()
					tx.Unlock()
				}
			}
		})
	}
	tx.Locks.WithoutWorkerLock(all.Wait)
	tx.LockAll()
	defer tx.Unlock()
	keys, want := 0, map[int]bool{}
	for n := range 3 {
		for i := range each {
			want[i*(1+n)<<20|i] = true
		}
	}
	for _, db := range ks.InUse() {
		tx.Select(db)
		keys += tx.Database().Len()
	}
	if keys != len(want) {
		t.Errorf("%d keys, not %d", keys, len(want))
	}
	tx.Global().Flush(-1, false)
}
