package keyspace

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

const manyDBs = 2000

// withManyDBs returns a fixture in which each of manyDBs databases has the key k, which expires in an hour.
func withManyDBs(t *testing.T) (f *fixture, k Key) {
	f, k = openFixtureWith(t, Options{Databases: manyDBs}), KeyOf([]byte("0"))
	for db := range manyDBs {
		f.Select(db)
		f.setMany("%d", 1, f.Now().AddMillis(time.Hour.Milliseconds()))
	}
	return f, k
}

// sweep does a round, and returns how many segments it has visited.
func (f *fixture) sweep() (visits int) {
	new(Sweeper).Sweep(f.Txn, func() bool {
		visits++
		return true
	})
	return visits
}

func TestSweepVisitsOnlyTablesThatAreDue(t *testing.T) {
	f, _ := withManyDBs(t)
	f.Select(manyDBs / 2)
	f.setMany("%d", 1, f.Now()+1)
	f.advance(time.Second)
	for round, want := range []int{1, 0} {
		if visits := f.sweep(); visits != want || f.Stats.Expired != 1 {
			t.Errorf("round %d: %d visits and %d expired keys, want %d and 1", round, visits, f.Stats.Expired, want)
		}
	}
}

func TestKeyCountsVisitsOnlyChangedTables(t *testing.T) {
	f, k := withManyDBs(t)
	var c KeyCounts
	c.Update(f.Txn)
	f.setMany("%d", 1, NoExpiry)
	if changed := f.ks.partitionOf(k.Hash).census.changed; len(changed) != 1 {
		t.Errorf("%d tables are to be counted after one write", len(changed))
	}
	testkit.Allocs(t, 1, func() { c.Totals() })
}

func TestEmptyingManyDatabasesCopiesLittle(t *testing.T) {
	f, k := withManyDBs(t)
	bytes := testkit.Allocated(func() {
		for db := range manyDBs {
			f.Select(db)
			f.Locks.LockOne(k.Hash)
			f.Delete(k)
			f.Unlock()
		}
	})
	if bytes > 1000*manyDBs {
		t.Errorf("emptying a database allocated %d bytes", bytes/manyDBs)
	}
}

func TestCursorVisitsManyDatabases(t *testing.T) {
	f, _ := withManyDBs(t)
	var c Cursor
	for round := range 2 {
		seen := map[int]bool{}
		for !c.Next(f.Txn, 1, func(db int, _ value.Object) { seen[db] = true }) {
		}
		if len(seen) != manyDBs {
			t.Errorf("round %d saw %d databases, want %d", round, len(seen), manyDBs)
		}
	}
}

// TestCountsAndExpiryFollowTheTables compares KeyCounts and the Sweeper with a model, while tables come, go and move.
func TestCountsAndExpiryFollowTheTables(t *testing.T) {
	for _, slotted := range []bool{false, true} {
		f := openFixtureWith(t, Options{Databases: preallocatedDBs + 3, Slotted: slotted})
		random, model, counts := rng.New(1), expiryModel{}, new(KeyCounts)
		for step := range 400 {
			f.LockAll()
			for range random.Uint64n(8) {
				model.change(f, random)
			}
			f.Unlock()
			f.awaitFrees() // a partition that the trash holds for long is skipped
			f.advance(time.Duration(random.Uint64n(10)) * time.Millisecond)
			f.sweep()
			counts.Update(f.Txn)
			got, _ := counts.Totals()
			for i := range got {
				got[i].timeHigh, got[i].timeLow, got[i].samples = 0, 0, 0
			}
			want, sum := model.counts(f.Now())
			keys, volatile := counts.Sum()
			if !slices.Equal(got, want) || int(keys) != sum.Keys || int(volatile) != sum.Volatile {
				t.Fatalf("step %d: counted %+v with sums %d and %d, want %+v", step, got, keys, volatile, want)
			}
		}
	}
}

// expiryModel has the expiry of each key, by database and name.
type expiryModel map[int]map[string]clock.UnixMilli

// change makes a random change to both m and the keyspace.
func (m expiryModel) change(f *fixture, random *rng.Source) {
	anyDB := func() int {
		db := preallocatedDBs - 2 + int(random.Uint64n(5))
		if m[db] == nil {
			m[db] = map[string]clock.UnixMilli{}
		}
		return db
	}
	a, b, name := anyDB(), anyDB(), fmt.Sprint(random.Uint64n(12))
	k, expiry := KeyOf([]byte(name)), f.Now().AddMillis(int64(random.Uint64n(200)))
	if random.Uint64n(4) == 0 {
		expiry = NoExpiry
	}
	f.Select(a)
	switch n := random.Uint64n(100); {
	case n < 50:
		f.Strings().Set(k, k.B, expiry)
		m[a][name] = expiry
	case n < 70:
		if f.Expiry().Set(k, expiry) {
			m[a][name] = expiry
		}
	case n < 85:
		f.Delete(k)
		delete(m[a], name)
	case n < 95:
		f.Global().Swap(a, b)
		m[a], m[b] = m[b], m[a]
	case n < 99:
		f.Global().Flush(a, n%2 == 0)
		delete(m, a)
	default:
		f.Global().Flush(-1, false)
		clear(m)
	}
}

// counts drops the keys that have expired, and counts the others.
func (m expiryModel) counts(now clock.UnixMilli) (dbs []DBCounts, sum DBCounts) {
	for _, db := range slices.Sorted(maps.Keys(m)) {
		maps.DeleteFunc(m[db], func(_ string, ms clock.UnixMilli) bool { return ms >= 0 && ms < now })
		d := DBCounts{DB: db, Keys: len(m[db])}
		for _, ms := range m[db] {
			if ms >= 0 {
				d.Volatile++
			}
		}
		if d.Keys > 0 {
			dbs, sum.Keys, sum.Volatile = append(dbs, d), sum.Keys+d.Keys, sum.Volatile+d.Volatile
		}
	}
	return dbs, sum
}

func TestDBMap(t *testing.T) {
	var m dbMap[int]
	random, model := rng.New(2), map[int]*int{}
	for step := range 12000 {
		db := int(random.Uint64n(8 * maxRun))
		if grows := step < 2000; grows && step%8 != 0 {
			model[db] = new(step)
			m.set(db, model[db])
		} else {
			delete(model, db)
			m.delete(db)
		}
		if other := int(random.Uint64n(8 * maxRun)); m.get(other) != model[other] {
			t.Fatalf("step %d: database %d has the wrong value", step, other)
		}
		if step%100 != 0 {
			continue
		}
		var got []int
		for db := range m.from(db) {
			got = append(got, db)
		}
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(other int) bool { return other < db })
		isLong := func(r []dbEntry[int]) bool { return len(r) > maxRun }
		if !slices.Equal(got, want) || slices.ContainsFunc(m.runs, isLong) {
			t.Fatalf("step %d: from(%d) = %v, want %v in short runs", step, db, got, want)
		}
	}
}
