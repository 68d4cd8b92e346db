package hotkeys_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/telemetry/hotkeys"
	"sigrun/internal/testkit"
)

// TestSketch compares the sketch with exact counts. The heavy keys must be present, and their true weights must lie
// within the reported bounds.
func TestSketch(t *testing.T) {
	const seed, keys, n, t0 = 11, 5000, 40_000, clock.UnixMilli(1_700_000_000_000)
	r := rng.New(seed)
	var s hotkeys.Sketch
	truth := map[string]uint64{}
	for i := range n {
		id := r.Uint64n(keys)
		if r.Uint64n(2) == 0 {
			id = r.Uint64n(8) // eight keys get half of all samples
		}
		key := fmt.Appendf(nil, "key:%d", id)
		u := hotkeys.Sample{
			DB: int(id % 2), Hash: keyspace.KeyOf(key).Hash, Key: key, Weight: 1 + r.Uint64n(3), Write: id == 0,
		}
		s.Add(&u, t0.AddMillis(int64(i/1000)))
		truth[string(key)] += u.Weight
		clear(key) // the sketch must have copied the key
	}
	tops, over := hotkeys.Merge(t0+100, &s)
	if over != 100 {
		t.Errorf("seed %d: Merge covers %d ms, want 100", seed, over)
	}
	heaviest := slices.SortedFunc(maps.Keys(truth), func(a, b string) int { return int(truth[b]) - int(truth[a]) })
	for _, key := range heaviest[:8] {
		i := slices.IndexFunc(tops, func(x hotkeys.Top) bool { return string(x.Key) == key })
		if i < 0 || i >= 8 {
			t.Fatalf("seed %d: %s with weight %d has rank %d, want 0 to 7", seed, key, truth[key], i)
		}
		x := tops[i]
		if w := truth[key]; x.Weight < w || x.Weight-x.Error > w {
			t.Errorf("seed %d: %s has Weight %d, Error %d, want bounds that include %d",
				seed, key, x.Weight, x.Error, w)
		}
		if (key == "key:0") != (x.Writes > 0) || x.Writes > x.Weight || fmt.Sprint(x.DB) != fmt.Sprint((key[4]-'0')%2) {
			t.Errorf("seed %d: %s = %+v, want writes for key:0 only, and DB = its number mod 2", seed, key, x)
		}
	}
}

func TestSketchForgets(t *testing.T) {
	var s hotkeys.Sketch
	add := func(key string, now clock.UnixMilli) {
		s.Add(&hotkeys.Sample{Hash: keyspace.KeyOf([]byte(key)).Hash, Key: []byte(key), Weight: 1}, now)
	}
	has := func(now clock.UnixMilli) (all []string) {
		tops, _ := hotkeys.Merge(now, &s)
		for _, x := range tops {
			all = append(all, string(x.Key))
		}
		slices.Sort(all)
		return all
	}
	const t0 = clock.UnixMilli(1_700_000_000_000)
	add("a", t0)
	add("b", t0+61_000)
	if got := has(t0 + 61_000); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("keys after a minute = %q, want a, b", got)
	}
	add("c", t0+122_000)
	if got := has(t0 + 122_000); !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("keys after two minutes = %q, want b, c", got)
	}
	if got := has(t0 + 400_000); len(got) != 0 {
		t.Errorf("keys after 400 s = %q, want none", got)
	}
	add("d", t0) // the clock was set back
	if got := has(t0); !slices.Equal(got, []string{"d"}) {
		t.Errorf("keys after the clock went back = %q, want d", got)
	}
	long := strings.Repeat("x", 100_000)
	add(long, t0)
	if tops, _ := hotkeys.Merge(t0, &s); len(tops[1].Key) > 1000 || !tops[1].Cut {
		t.Errorf("long key: %d bytes kept, Cut = %v, want at most 1000, true", len(tops[1].Key), tops[1].Cut)
	}
	s.Reset()
	if len(has(t0)) != 0 {
		t.Error("keys remain after Reset, want none")
	}
}

// TestAddAllocatesNothing measures Add after the counters have allocated their key buffers.
func TestAddAllocatesNothing(t *testing.T) {
	var s hotkeys.Sketch
	keys := make([][]byte, 200)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "some key %03d", i)
	}
	i := 0
	add := func() {
		k := keys[i%len(keys)]
		s.Add(&hotkeys.Sample{Hash: uint64(i % len(keys)), Key: k, Weight: 1}, 5)
		i++
	}
	for range 1000 {
		add()
	}
	if n := testing.AllocsPerRun(1000, add); n != 0 {
		t.Errorf("Add allocates %v times, want 0", n)
	}
}

// TestLargest: after one round the largest strings of all databases are known, while
// others come and go.
func TestLargest(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 4})
	if err != nil {
		t.Fatal(err)
	}
	defer ks.Close()
	workerLock := ks.NewWorkerLock()
	workerLock.Lock()
	defer workerLock.Unlock()
	tx := ks.NewTxn(workerLock, nil)
	set := func(db, i, size int) {
		k := keyspace.KeyOf(fmt.Appendf(nil, "key:%d", i))
		tx.Select(db)
		tx.Locks.LockOne(k.Hash)
		tx.Strings().Set(k, make([]byte, size), keyspace.NoExpiry)
		tx.Unlock()
	}
	const n = 20_000
	for i := range n {
		set(i%3, i, 10+i%100)
	}
	for i := range 40 {
		set(i%3, n+i, 1000+i)
	}
	l := hotkeys.NewLargest(func(o value.Object) int { return len(o.Rec.Key()) + o.StringLen() })
	visited := uint64(0)
	for i := 0; ; i++ {
		l.Step(tx, 7)
		set(3, i%50, 5) // write small keys during the scan
		rounds, seen := l.Rounds()
		visited = seen
		if rounds > 0 {
			break
		}
		if i > 100_000 {
			t.Fatal("the round never ends")
		}
	}
	if visited < n+40 || visited > n+100 {
		t.Errorf("visited %d keys, want %d to %d", visited, n+40, n+100)
	}
	found := map[string]hotkeys.Found{}
	for _, f := range l.All() {
		found[string(f.Key)] = f
	}
	for i := 8; i < 40; i++ { // the 32 largest
		f, ok := found[fmt.Sprintf("key:%d", n+i)]
		if !ok || f.Len != 1000+i || f.Type != "string" || f.DB != i%3 {
			t.Errorf("got %+v, want a string of %d bytes in database %d", f, 1000+i, i%3)
		}
	}
}

// Regression test: a key name of 512 MB used to be copied ten times a second, and several copies were kept.
func TestLargestOfLongKeys(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1})
	testkit.NoError(t, err)
	defer ks.Close()
	workerLock := ks.NewWorkerLock()
	workerLock.Lock()
	defer workerLock.Unlock()
	tx := ks.NewTxn(workerLock, nil)
	k := keyspace.KeyOf(make([]byte, 10<<20))
	tx.Locks.LockOne(k.Hash)
	tx.Strings().Set(k, []byte("v"), keyspace.NoExpiry)
	tx.Unlock()
	l := hotkeys.NewLargest(func(o value.Object) int { return len(o.Rec.Key()) })
	bytes := testkit.Allocated(func() {
		for rounds := uint64(0); rounds < 3; rounds, _ = l.Rounds() {
			l.Step(tx, 7)
		}
	})
	if all := l.All(); len(all) != 1 || all[0].Size != 10<<20 || !all[0].Cut() || bytes > 1<<20 {
		t.Errorf("allocated %d bytes for %d keys, want <= 1 MB for 1 truncated key of 10 MB", bytes, len(all))
	}
}
