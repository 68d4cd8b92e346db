package keyspace

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"unsafe"

	"sigrun/internal/base/rng"

	"sigrun/internal/base/clock"
)

// newBillions returns a keyspace with billions of databases, and a Txn. Only the databases in use cost memory.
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
	dbs := []int{0, preallocatedDBs - 1, 1<<31 - 2, preallocatedDBs, 1_000_000}
	k := KeyOf([]byte("k"))
	for _, db := range dbs {
		tx.Select(db)
		if tx.DB() != db {
			t.Fatalf("DB = %d, want %d", tx.DB(), db)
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
			t.Errorf("database %d has %q, want its own number", db, got)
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
		t.Errorf("%d databases have keys, want %d; InUse = %v, want it sorted", with, len(dbs), ks.InUse())
	}
	tx.Global().Swap(1_000_000, 2_000_000) // the second database has not been used before
	tx.Global().Flush(1<<31-2, false)
	tx.Global().Flush(3_000_000, false) // a database that was never used
	tx.Select(4_000_000)                // first use of a database while all partitions are locked
	if n := tx.Database().Len(); n != 0 {
		t.Errorf("a new database has %d keys", n)
	}
	tx.Unlock()
	for db, want := range map[int]string{
		1_000_000: "", 2_000_000: "1000000", 1<<31 - 2: "", preallocatedDBs: fmt.Sprint(preallocatedDBs),
	} {
		if got := value(db); got != want {
			t.Errorf("database %d has %q, not %q", db, got, want)
		}
	}
	tx.LockAll()
	tx.Global().Flush(-1, false)
	if n := ks.Used(); n != 0 {
		t.Errorf("Used after a flush = %d, want 0", n)
	}
	tx.Unlock()
}

// TestFarWatch watches keys of far databases.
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
		{"others swapped", func() { tx.Global().Swap(preallocatedDBs, preallocatedDBs+1) }, false},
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
			t.Errorf("%s: Changed = %v, want %v", s.name, got, s.want)
		}
		w.Unwatch()
	}
	tx.Global().Flush(-1, false)
}

// TestNewDatabases has several goroutines select new databases, use preallocated ones and lock all partitions at the
// same time, for the race detector to check.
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

// TestFarDatabasesCostOnlyTheirKeys moves keys through far databases in every way.
func TestFarDatabasesCostOnlyTheirKeys(t *testing.T) {
	ks, tx := newBillions(t)
	random, model := rng.New(1), map[int]map[string]bool{}
	anyDB := func() int { return preallocatedDBs - 2 + int(random.Uint64n(6)) }
	for db := range preallocatedDBs + 4 {
		model[db] = map[string]bool{}
	}
	for range 3000 {
		tx.LockAll()
		for range 1 + random.Uint64n(4) {
			a, b, name := anyDB(), anyDB(), fmt.Sprint(random.Uint64n(3))
			k := KeyOf([]byte(name))
			tx.Select(a)
			switch n := random.Uint64n(12); {
			case n < 4:
				tx.Strings().Set(k, k.B, tx.now+1e6)
				model[a][name] = true
			case n < 8:
				tx.Delete(k)
				delete(model[a], name)
			case n == 8:
				tx.Global().Swap(a, b)
				model[a], model[b] = model[b], model[a]
			case n == 9:
				tx.Global().Flush(a, false)
				clear(model[a])
			case model[a][name] && a != b:
				if err := tx.Move(k, b); err != nil {
					t.Fatal(err)
				}
				delete(model[a], name)
				model[b][name] = true
			}
		}
		tx.Unlock()
		checkFarDatabases(t, tx, model)
	}
	tx.LockAll()
	defer tx.Unlock()
	tx.Global().Flush(-1, false)
	if n := ks.tableBytes.Load(); n != 0 || len(ks.InUse()) != preallocatedDBs {
		t.Errorf("without keys, tables take %d bytes, and %v are in use", n, ks.InUse())
	}
}

func checkFarDatabases(t *testing.T, tx *Txn, model map[int]map[string]bool) {
	t.Helper()
	tx.LockAll()
	defer tx.Unlock()
	if err := tx.Global().Check(); err != nil {
		t.Fatal(err)
	}
	tables := map[emptiedTable]bool{}
	for db, names := range model {
		tx.Select(db)
		if tx.Database().Len() != len(names) {
			t.Fatalf("database %d has %d keys, want %v", db, tx.Database().Len(), names)
		}
		for name := range names {
			if db >= preallocatedDBs {
				tables[emptiedTable{tx.ks.partitionOf(KeyOf([]byte(name)).Hash), db}] = true
			}
		}
	}
	want := int64(len(tables)) * (int64(unsafe.Sizeof(table{})) + tableOverhead)
	if got := tx.ks.tableBytes.Load(); got != want {
		t.Fatalf("the %d tables with keys count as %d bytes, want %d", len(tables), got, want)
	}
}
