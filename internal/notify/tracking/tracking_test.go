package tracking

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
	_ "sigrun/internal/testkit" // prints the hash seed
)

// newTable returns a table with a space of its own, and its memory in use.
func newTable(t testing.TB) (*Table, *atomic.Int64) {
	space, err := offheap.NewSpace(offheap.Options{Reserve: 1 << 28})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = space.Close() })
	used, id := &atomic.Int64{}, uint16(0)
	return New(func() *offheap.Heap { id++; return offheap.NewHeap(space, id) }, func(n int64) { used.Add(n) }), used
}

// model is the table as plainly as it can be written.
type model map[string]map[uint64]bool

func (m model) items() (n int64) {
	for _, ids := range m {
		n += int64(len(ids))
	}
	return n
}

func (m model) remember(table *Table, key string, id uint64) {
	table.Remember(dict.Hash([]byte(key)), []byte(key), id)
	if m[key] == nil {
		m[key] = map[uint64]bool{}
	}
	m[key][id] = true
}

func (m model) take(key string) []uint64 {
	ids := slices.Sorted(maps.Keys(m[key]))
	delete(m, key)
	return ids
}

func TestModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		table, used := newTable(t)
		m := model{}
		chance := rng.New(rapid.Uint64().Draw(rt, "seed"))
		key := rapid.OneOf(
			rapid.Map(rapid.IntRange(0, 300), func(i int) string { return fmt.Sprint("key:", i) }),
			rapid.SampledFrom([]string{"", "\x00", strings.Repeat("long", 5000), "k\r\n"}))
		rt.Repeat(map[string]func(*rapid.T){
			"remember": func(rt *rapid.T) {
				m.remember(table, key.Draw(rt, "key"), rapid.Uint64Range(1, 50).Draw(rt, "id"))
			},
			"remember a crowd": func(rt *rapid.T) {
				k, id := key.Draw(rt, "key"), rapid.Uint64Range(1, 50).Draw(rt, "first id")
				step := rapid.Uint64Range(1, 1<<40).Draw(rt, "step") // overflow makes some IDs descend
				for range rapid.IntRange(1, 300).Draw(rt, "ids") {
					m.remember(table, k, id)
					id += step<<23 | step
				}
			},
			"take": func(rt *rapid.T) {
				k := key.Draw(rt, "key")
				if got, want := table.Take(dict.Hash([]byte(k)), []byte(k), nil), m.take(k); !slices.Equal(got, want) {
					rt.Fatalf("%q: %v, not %v", k, got, want)
				}
			},
			"evict": func(rt *rapid.T) {
				k, ids, ok := table.Evict(chance, nil, nil)
				if ok != (len(m) > 0) || ok && !slices.Equal(ids, m.take(string(k))) {
					rt.Fatalf("Evict = %q, %v, %v, want an entry of the model", k, ids, ok)
				}
			},
			"flush": func(rt *rapid.T) {
				if rapid.IntRange(0, 9).Draw(rt, "chance") == 0 {
					table.Flush()
					clear(m)
				}
			},
			"tidy": func(*rapid.T) { table.FreeFlushed() },
			"": func(rt *rapid.T) {
				if table.Keys() != int64(len(m)) || table.Items() != m.items() {
					rt.Fatalf("%d keys and %d items, not %d and %d", table.Keys(), table.Items(), len(m), m.items())
				}
				if err := table.Check(); err != nil {
					rt.Fatal(err)
				}
			},
		})
		for _, _, ok := table.Evict(chance, nil, nil); ok; _, _, ok = table.Evict(chance, nil, nil) {
		}
		for table.FreeFlushed() {
		}
		if n := used.Load(); n > 64<<10 {
			rt.Fatalf("an empty table uses %d bytes, want at most 64 KiB", n)
		}
	})
}

// BenchmarkCrowd has many clients read the same key.
func BenchmarkCrowd(b *testing.B) {
	const clients = 20_000
	table, _ := newTable(b)
	order, k := rng.New(1), []byte("front page")
	for b.Loop() {
		for range clients {
			table.Remember(dict.Hash(k), k, order.Uint64())
		}
		table.Take(dict.Hash(k), k, nil)
	}
}

// TestMemory wants what a key takes to be bounded, and to be counted.
func TestMemory(t *testing.T) {
	table, used := newTable(t)
	const keys = 100_000
	for i := range keys {
		k := fmt.Appendf(nil, "key:%012d", i)
		table.Remember(dict.Hash(k), k, 7)
	}
	each := float64(used.Load()) / keys
	t.Logf("%.1f bytes for a key of 16 bytes that one client reads", each)
	if each < 24 || each > 60 {
		t.Errorf("%.1f bytes per key, want 24 to 60", each)
	}
	table.Flush()
	for table.FreeFlushed() {
	}
	if n := used.Load(); n != 0 {
		t.Errorf("%d bytes in use after a flush, want 0", n)
	}
}

// TestConcurrent checks that no remembered ID is lost or taken twice.
func TestConcurrent(t *testing.T) {
	table, _ := newTable(t)
	const workers, rounds, keys = 4, 5000, 64
	var remembered [workers][keys]sync.Mutex
	var taken, put atomic.Int64
	var all sync.WaitGroup
	for w := range workers {
		all.Go(func() {
			for i := range rounds {
				k := fmt.Appendf(nil, "%d", i%keys)
				h := dict.Hash(k)
				if i%3 == w%3 {
					taken.Add(int64(len(table.Take(h, k, nil))))
					continue
				}
				remembered[w][i%keys].Lock()
				table.Remember(h, k, uint64(w*rounds+i+1))
				put.Add(1)
				remembered[w][i%keys].Unlock()
			}
		})
	}
	all.Wait()
	if left := table.Items(); taken.Load()+left != put.Load() {
		t.Errorf("%d taken + %d left, want %d in all", taken.Load(), left, put.Load())
	}
	if err := table.Check(); err != nil {
		t.Error(err)
	}
}

// TestBroadcast compares the invalidations with a naive search through all prefixes.
func TestBroadcast(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		table, _ := newTable(t)
		word := rapid.StringMatching(`[ab]{0,3}`)
		clients := map[uint64]*Client{}
		rt.Repeat(map[string]func(*rapid.T){
			"enable": func(rt *rapid.T) {
				c := &Client{
					ID: rapid.Uint64Range(1, 5).Draw(rt, "id"), Mode: Broadcast,
					Prefixes: Merge(nil, rapid.SliceOfN(word, 1, 3).Draw(rt, "prefixes")),
				}
				if rapid.Bool().Draw(rt, "noloop") {
					c.Mode |= NoLoop
				}
				table.Enable(c)
				clients[c.ID] = c
			},
			"disable": func(rt *rapid.T) {
				if c := clients[rapid.Uint64Range(1, 5).Draw(rt, "id")]; c != nil {
					table.Disable(c)
					delete(clients, c.ID)
				}
			},
			"change": func(rt *rapid.T) {
				keys, by := rapid.SliceOfN(word, 1, 5).Draw(rt, "keys"), rapid.Uint64Range(0, 5).Draw(rt, "by")
				var ch Changes
				last := map[string]uint64{}
				for i, k := range keys {
					ch.Note(table, 0, []byte(k), by*uint64(i%2))
					last[k] = by * uint64(i%2)
				}
				got := map[string]bool{}
				ch.Tell(table, func(c *Client, keys []byte) { got[fmt.Sprint(c.ID, string(keys))] = true })
				if want := expected(clients, last); !maps.Equal(got, want) || !ch.Empty() {
					rt.Fatalf("told %v, not %v", got, want)
				}
			},
			"": func(rt *rapid.T) {
				names := map[string]bool{}
				for _, c := range clients {
					for _, p := range c.Prefixes {
						names[p] = true
					}
				}
				if table.Prefixes() != int64(len(names)) || table.Clients.Len() != int64(len(clients)) {
					rt.Fatalf("%d prefixes, %d clients, want %d, %d",
						table.Prefixes(), table.Clients.Len(), len(names), len(clients))
				}
			},
		})
	})
}

// expected is what clients are to be told, by a plain search.
func expected(clients map[uint64]*Client, last map[string]uint64) map[string]bool {
	want := map[string]bool{}
	for _, c := range clients {
		for _, p := range c.Prefixes {
			var keys []dbKey
			for _, k := range slices.Sorted(maps.Keys(last)) {
				if strings.HasPrefix(k, p) && !(c.Is(NoLoop) && last[k] == c.ID) {
					keys = append(keys, dbKey{name: k})
				}
			}
			if len(keys) > 0 {
				want[fmt.Sprint(c.ID, string(appendKeys(nil, keys, nil)))] = true
			}
		}
	}
	return want
}

func TestOverlapping(t *testing.T) {
	for _, c := range []struct {
		have, given []string
		want        Overlap
		found       bool
	}{
		{nil, []string{"a", "b"}, Overlap{}, false},
		{nil, []string{"a", "b", "bc"}, Overlap{"b", "bc", false}, true},
		{[]string{"foo"}, []string{"fo"}, Overlap{"fo", "foo", true}, true},
		{[]string{""}, []string{"x"}, Overlap{"x", "", true}, true},
		{[]string{"foo"}, []string{"x", "xy", "foo"}, Overlap{"x", "xy", false}, true},
	} {
		if got, found := Overlapping(c.have, c.given); got != c.want || found != c.found {
			t.Errorf("Overlapping(%q, %q) = %v, %v, want %v, %v", c.have, c.given, got, found, c.want, c.found)
		}
	}
}

// TestAppendKeys checks the RESP encoding, filtering and deduplication of keys.
func TestAppendKeys(t *testing.T) {
	keys := []dbKey{{"", 0}, {"a", 0}, {"b\r\n", 0}, {"b\r\n", 1}}
	got := appendKeys(nil, keys, func(k dbKey) bool { return k.name == "a" })
	if want := "*2\r\n$0\r\n\r\n$3\r\nb\r\n\r\n"; !bytes.Equal(got, []byte(want)) {
		t.Errorf("appendKeys = %q, want %q", got, want)
	}
}
