package keyspace

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

type fixture struct {
	*Txn
	t          testing.TB
	ks         *Keyspace
	workerLock *WorkerLock
	clock      *clock.Manual
}

func newFixture(t testing.TB) *fixture { return openFixture(t, false) }

func openFixture(t testing.TB, slotted bool) *fixture {
	return openFixtureWith(t, Options{Slotted: slotted})
}

func openFixtureWith(t testing.TB, o Options) *fixture {
	t.Helper()
	c := clock.NewManual(1_000_000_000_000_000)
	o.Databases, o.Partitions, o.Clock = max(o.Databases, 4), 8, c
	ks, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	g := ks.NewWorkerLock()
	f := &fixture{t: t, ks: ks, workerLock: g, clock: c, Txn: ks.NewTxn(g, nil)}
	g.Lock()
	t.Cleanup(func() {
		if t.Failed() {
			return // the failed test may have left partitions locked
		}
		f.LockAll()
		if err := f.Global().Check(); err != nil {
			t.Error(err)
		}
		f.Global().Flush(-1, false)
		f.Unlock()
		f.awaitFrees()
		f.LockAll()
		if n := ks.Used(); n != 0 {
			t.Errorf("Used after a flush = %d, want 0", n)
		}
		f.Unlock()
		if err := ks.Close(); err != nil {
			t.Error(err)
		}
	})
	return f
}

// awaitFrees returns once the trash is empty, and so holds no partition.
func (f *fixture) awaitFrees() {
	f.workerLock.Unlock()
	f.ks.AwaitFrees()
	f.workerLock.Lock()
}

func (f *fixture) get(k Key) (string, bool) {
	testkit.NoError(f.t, f.Cold().LoadKey(k))
	o, ok := f.LookupRead(k)
	if !ok {
		return "", false
	}
	return string(o.AppendString(nil)), true
}

func (f *fixture) advance(d time.Duration) {
	f.clock.Advance(d)
	f.SetNow(f.clock.Wall().Milli())
}

type modelEntry struct {
	value  string
	expiry clock.UnixMilli
}

// TestModel compares random operations on strings with a map per database.
func TestModel(t *testing.T) { testModel(t, newFixture(t)) }

func testModel(t *testing.T, f *fixture) {
	const seed = 11
	r := rng.New(seed)
	want := [4]map[string]modelEntry{{}, {}, {}, {}}
	randomValue := func() string {
		switch r.Uint64n(6) {
		case 0:
			return strconv.FormatInt(int64(r.Uint64())>>r.Uint64n(64), 10)
		case 1:
			return string(bytes.Repeat([]byte{byte(r.Uint64())}, int(r.Uint64n(20000))))
		default:
			return string(bytes.Repeat([]byte{'a' + byte(r.Uint64n(26))}, int(r.Uint64n(200))))
		}
	}
	expiry := func() clock.UnixMilli {
		if r.Uint64n(3) == 0 {
			return f.Now().AddMillis(int64(r.Uint64n(5000)))
		}
		return NoExpiry
	}
	for step := range 200_000 {
		db := int(r.Uint64n(4))
		f.Select(db)
		m := want[db]
		name := fmt.Sprintf("key:%d", r.Uint64n(800))
		k := KeyOf([]byte(name))
		other := KeyOf(fmt.Appendf(nil, "key:%d", r.Uint64n(800)))
		f.Lock([]Key{k, other})
		if e, ok := m[name]; ok && e.expiry >= 0 && e.expiry < f.Now() {
			delete(m, name)
		}
		old, had := m[name]
		switch op := r.Uint64n(12); op {
		case 0, 1, 2, 3:
			v, x := randomValue(), expiry()
			f.Strings().Set(k, []byte(v), x)
			m[name] = modelEntry{v, x}
		case 4:
			v := randomValue()
			f.Strings().Set(k, []byte(v), KeepTTL)
			if !had {
				old.expiry = NoExpiry
			}
			m[name] = modelEntry{v, old.expiry}
		case 5:
			if f.Delete(k) != had {
				t.Fatalf("step %d: Delete(%s) = %v, want %v", step, name, !had, had)
			}
			delete(m, name)
		case 6:
			x := expiry()
			if f.Expiry().Set(k, x) != had {
				t.Fatalf("step %d: Expiry.Set(%s) = %v, want %v", step, name, !had, had)
			}
			if had {
				m[name] = modelEntry{old.value, x}
			}
		case 7:
			n := int(r.Uint64n(300))
			if r.Uint64n(20) == 0 {
				n = int(r.Uint64n(12000))
			}
			testkit.NoError(t, f.Cold().LoadKey(k))
			v := f.Strings().Edit(k, n)
			wantBytes := make([]byte, n)
			copy(wantBytes, old.value)
			if !bytes.Equal(v, wantBytes) {
				t.Fatalf("step %d: Edit(%s, %d) = %q, want %q", step, name, n, v, wantBytes)
			}
			for i := range v {
				v[i] ^= 0x55
				wantBytes[i] ^= 0x55
			}
			if !had {
				old.expiry = NoExpiry
			}
			m[name] = modelEntry{string(wantBytes), old.expiry}
		case 8:
			if had && string(other.B) != name {
				f.Rename(k, other)
				delete(m, name)
				m[string(other.B)] = old
			}
		case 9:
			if had {
				to := int(r.Uint64n(4))
				if to != db {
					testkit.NoError(t, f.Cold().LoadKey(k))
					f.CopyTo(k, to, other)
					want[to][string(other.B)] = old
				}
			}
		case 10:
			f.Strings().SetInt(k, int64(step), NoExpiry)
			m[name] = modelEntry{strconv.Itoa(step), NoExpiry}
		case 11:
			if r.Uint64n(50) == 0 {
				f.advance(time.Duration(r.Uint64n(1000)) * time.Millisecond)
			}
		}
		if e, ok := m[name]; ok && e.expiry >= 0 && e.expiry < f.Now() {
			delete(m, name)
		}
		e, has := m[name]
		if got, ok := f.get(k); ok != has || got != e.value {
			t.Fatalf("seed %d step %d: %s is %.40q %v, want %.40q %v", seed, step, name, got, ok, e.value, has)
		}
		f.Unlock()
	}
	f.LockAll()
	if err := f.Global().Check(); err != nil {
		t.Fatal(err)
	}
	for db := range 4 {
		f.Select(db)
		n := 0
		err := f.Database().EachValue(func(o value.Object) {
			if f.Expiry().Hides(o) {
				return // the key has expired, but no lookup has deleted it yet
			}
			e := want[db][string(o.Rec.Key())]
			if e.value != string(o.AppendString(nil)) || e.expiry != expiryOf(o.Rec) {
				t.Fatalf("database %d, key %s: value or expiry differs from the model, want %+v", db, o.Rec.Key(), e)
			}
			n++
		})
		testkit.NoError(t, err)
		for name, e := range want[db] {
			if e.expiry >= 0 && e.expiry < f.Now() {
				delete(want[db], name)
			}
		}
		if n != len(want[db]) {
			t.Fatalf("database %d holds %d keys, want %d", db, n, len(want[db]))
		}
	}
	f.Unlock()
}

func TestScanVisitsAll(t *testing.T) {
	f := newFixture(t)
	for i := range 5000 {
		k := KeyOf(fmt.Appendf(nil, "%d", i))
		f.Locks.LockOne(k.Hash)
		f.Strings().Set(k, []byte("v"), NoExpiry)
		f.Unlock()
	}
	f.LockAll()
	defer f.Unlock()
	seen := map[string]int{}
	calls := 0
	for c := uint64(0); calls == 0 || c != 0; calls++ {
		if c >= 1<<53 {
			t.Fatalf("cursor %d does not fit a double", c)
		}
		c, _ = f.Scan(nil, c, 10, func(o value.Object) { seen[string(o.Rec.Key())]++ })
	}
	if len(seen) != 5000 || calls > 600 {
		t.Fatalf("visited %d keys in %d calls, want 5000 in at most 600", len(seen), calls)
	}
}

func TestSweep(t *testing.T) {
	f := newFixture(t)
	for i := range 20000 {
		k := KeyOf(fmt.Appendf(nil, "%d", i))
		f.Select(i % 3)
		f.Locks.LockOne(k.Hash)
		f.Strings().Set(k, []byte("v"), f.Now().AddMillis(int64(i)))
		f.Unlock()
	}
	f.advance(10 * time.Second)
	var s Sweeper
	for range 2 { // the first round may already be past a segment with expired keys
		for !s.Sweep(f.Txn, func() bool { return true }) {
		}
	}
	f.LockAll()
	defer f.Unlock()
	left := 0
	for db := range 4 {
		f.Select(db)
		left += f.Database().Len()
	}
	if left != 10000 || f.Stats.Expired != 10000 {
		t.Fatalf("%d keys are left and %d expired, want 10000 each", left, f.Stats.Expired)
	}
}

func TestWatch(t *testing.T) {
	f := newFixture(t)
	a, b := KeyOf([]byte("a")), KeyOf([]byte("b"))
	f.Lock([]Key{a, b})
	defer f.Unlock()
	f.Strings().Set(a, []byte("1"), f.Now()+10)
	steps := []struct {
		name string
		do   func()
		want bool
	}{
		{"nothing", func() {}, false},
		{"another key", func() { f.Strings().Set(b, []byte("1"), NoExpiry) }, false},
		{"set", func() { f.Strings().Set(a, []byte("1"), f.Now()+10) }, true},
		{"expiry", func() { f.Expiry().Set(a, f.Now()+5) }, true},
		{"time passes", func() { f.advance(time.Second) }, true},
		{"dead already", func() { f.advance(time.Second) }, false},
	}
	for _, s := range steps {
		var w Watcher
		f.Watch(&w, a)
		s.do()
		if got := w.Changed(f.Txn); got != s.want {
			t.Errorf("%s: Changed = %v, want %v", s.name, got, s.want)
		}
		w.Unwatch()
	}
	f.Unlock()
	f.LockAll()
	if n := watchedKeys(f.Txn); n != 0 {
		t.Errorf("%d keys are still watched", n)
	}
}

// The evictor notices a slow command that has not detached only when it tries to lock that command's partition. Later
// calls must not evict from the other partitions until the stall ends.
func TestEvictorStaysStoppedUntilTheStallEnds(t *testing.T) {
	f := newFixture(t)
	f.ks.SetPolicy(eviction.AllKeysLRU, 5, 10, 1)
	f.setMany("%d", 2000, NoExpiry)
	held := f.ks.partitions[0].mu
	held.Lock()
	held.MarkStalled()
	e := NewEvictor()
	for !e.Stall.Exists() {
		e.Evict(f.Txn, nil)
	}
	for range 100 {
		if e.Evict(f.Txn, nil) > 0 {
			t.Fatal("a key was evicted during the stall")
		}
	}
	held.Unlock()
	if e.Evict(f.Txn, nil) == 0 || e.Stall.Exists() {
		t.Error("the eviction does not go on after the stall")
	}
}

func TestEvict(t *testing.T) {
	for _, p := range []eviction.Policy{
		eviction.VolatileLRU, eviction.VolatileLFU, eviction.VolatileRandom, eviction.VolatileTTL,
		eviction.AllKeysLRU, eviction.AllKeysLFU, eviction.AllKeysRandom,
		eviction.VolatileLRM, eviction.AllKeysLRM,
	} {
		f := newFixture(t)
		f.ks.SetPolicy(p, 10, 10, 1)
		f.advance(0)
		for i := range 2000 {
			k := KeyOf(fmt.Appendf(nil, "%d", i))
			x := NoExpiry
			if i%2 == 0 {
				x = f.Now().AddMillis(1_000_000_000 - int64(i)*1000)
			}
			f.Locks.LockOne(k.Hash)
			f.Strings().Set(k, []byte("v"), x)
			f.Unlock()
			if i%100 == 0 {
				f.advance(time.Second)
			}
		}
		e := NewEvictor()
		for range 500 {
			if e.Evict(f.Txn, nil) == 0 {
				t.Fatalf("policy %d: nothing to evict", p)
			}
		}
		f.LockAll()
		old, volatile := 0, 0
		f.Database().Each(func(o value.Object) {
			if o.Rec.HasExpiry() {
				volatile++
			}
			if i, _ := strconv.Atoi(string(o.Rec.Key())); i < 500 {
				old++
			}
		})
		if f.Database().Len() != 1500 || p.Volatile() && volatile != 500 {
			t.Errorf("policy %d: %d keys left, %d volatile; want 1500, and 500 under a volatile policy",
				p, f.Database().Len(), volatile)
		}
		oldestFirst := p == eviction.AllKeysLRU || p == eviction.AllKeysLRM
		if (oldestFirst && old > 150) || (p == eviction.VolatileTTL && old < 240) {
			t.Errorf("policy %d: %d of the 500 oldest are left, want <= 150 (LRU, LRM) or >= 240 (TTL)", p, old)
		}
		f.Unlock()
	}
}

// TestWatchOverSwap checks that a watcher treats an expired key as absent, in either of two swapped databases.
func TestWatchOverSwap(t *testing.T) {
	const none, alive, dead = 0, 1, 2
	for _, c := range []struct {
		before, after int // state of the key in the watched database, and in the one swapped in
		changed       bool
	}{
		{none, none, false}, {none, dead, false}, {dead, none, false}, {dead, dead, false},
		{none, alive, true}, {dead, alive, true}, {alive, none, true}, {alive, dead, true}, {alive, alive, true},
	} {
		f := newFixture(t)
		k := KeyOf([]byte("k"))
		f.ks.KeepExpired(true)
		var w Watcher
		f.LockAll()
		for db, what := range []int{c.before, c.after} {
			f.Select(db)
			switch what {
			case alive:
				f.Strings().Set(k, []byte("v"), NoExpiry)
			case dead:
				f.Strings().Set(k, []byte("v"), f.Now()-1000)
			}
		}
		f.Select(0)
		f.Watch(&w, k)
		f.Global().Swap(0, 1)
		if got := w.Changed(f.Txn); got != c.changed {
			t.Errorf("%d becomes %d: changed %v, want %v", c.before, c.after, got, c.changed)
		}
		w.Unwatch()
		f.Unlock()
	}
}

func TestSeedStaysWhileAKeyspaceIsOpen(t *testing.T) {
	ks, err := New(Options{Databases: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer ks.Close()
	before := KeyOf([]byte("k")).Hash
	if _, err := New(Options{Databases: 1, HashSeed: "other"}); !errors.Is(err, dict.ErrSeedInUse) ||
		KeyOf([]byte("k")).Hash != before {
		t.Errorf("a second seed was not refused cleanly: %v", err)
	}
}
