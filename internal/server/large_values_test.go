package server

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// largeMembers is how many elements the large values of this test have.
const largeMembers = 1500

// largeKinds lists the types that a snapshot saves incrementally, with commands that create, change and shrink them.
// Every change is detectable if it is lost, or leaks into a snapshot that started before it.
var largeKinds = []struct {
	name string
	fill func(key string, i int) []string
	ops  []func(key string, i int) []string
}{
	{"set", func(key string, i int) []string { return []string{"SADD", key, item(i)} }, []func(string, int) []string{
		func(key string, i int) []string { return []string{"SADD", key, item(i + largeMembers)} },
		func(key string, i int) []string { return []string{"SREM", key, item(i)} },
		func(key string, i int) []string { return []string{"SMOVE", key, key + "x", item(i)} },
		func(key string, i int) []string { return []string{"SPOP", key, "2"} },
	}},
	{"hash", func(key string, i int) []string { return []string{"HSET", key, item(i), fmt.Sprint(i)} },
		[]func(string, int) []string{
			func(key string, i int) []string { return []string{"HINCRBY", key, item(i), "1"} },
			func(key string, i int) []string {
				return []string{"HSET", key, item(i), "another", item(i + 1), "1"}
			},
			func(key string, i int) []string { return []string{"HSET", key, item(i + largeMembers), "1"} },
			func(key string, i int) []string { return []string{"HDEL", key, item(i)} },
			func(key string, i int) []string { return []string{"HEXPIRE", key, "10000", "FIELDS", "1", item(i)} },
			func(key string, i int) []string { return []string{"HPERSIST", key, "FIELDS", "1", item(i)} },
			func(key string, i int) []string { return []string{"HGETDEL", key, "FIELDS", "1", item(i)} },
		}},
	{"zset", func(key string, i int) []string { return []string{"ZADD", key, fmt.Sprint(i), item(i)} },
		[]func(string, int) []string{
			func(key string, i int) []string { return []string{"ZINCRBY", key, "1000000", item(i)} },
			func(key string, i int) []string { return []string{"ZINCRBY", key, "0.5", item(i)} },
			func(key string, i int) []string { return []string{"ZREM", key, item(i)} },
			func(key string, i int) []string { return []string{"ZADD", key, "7", item(i + largeMembers)} },
			func(key string, i int) []string { return []string{"ZPOPMIN", key, "2"} },
		}},
	{"list", func(key string, i int) []string { return []string{"RPUSH", key, long(i)} }, []func(string, int) []string{
		func(key string, i int) []string { return []string{"LPUSH", key, long(i), item(i)} },
		func(key string, i int) []string { return []string{"RPUSH", key, long(i)} },
		func(key string, i int) []string { return []string{"LPOP", key, fmt.Sprint(1 + i%7)} },
		func(key string, i int) []string { return []string{"RPOP", key} },
		func(key string, i int) []string { return []string{"LSET", key, fmt.Sprint(i), long(i + 1)} },
		func(key string, i int) []string {
			return []string{"LINSERT", key, "BEFORE", long(i), strings.Repeat("y", 9*i)}
		},
		func(key string, i int) []string { return []string{"LREM", key, fmt.Sprint(i%3 - 1), long(i)} },
		func(key string, i int) []string { return []string{"LMOVE", key, key + "x", "LEFT", "RIGHT"} },
		func(key string, i int) []string { return []string{"LMOVE", key, key, "RIGHT", "LEFT"} },
		func(key string, i int) []string {
			return []string{"LTRIM", key, fmt.Sprint(i % 200 * (1 - min(i%5, 1))), "2000"}
		},
	}},
	{"stream", func(key string, i int) []string { return []string{"XADD", key, entryID(1), item(i), long(i)} },
		[]func(string, int) []string{
			func(key string, i int) []string { return []string{"XADD", key, entryID(1), item(i), long(i)} },
			func(key string, i int) []string { return []string{"XDEL", key, entryID(-i * 4), entryID(-i)} },
			func(key string, i int) []string { return []string{"XTRIM", key, "MAXLEN", fmt.Sprint(500 + i*3)} },
			func(key string, i int) []string { return []string{"XGROUP", "CREATE", key, "g", "0"} },
			func(key string, i int) []string {
				return []string{
					"XREADGROUP", "GROUP", "g", "c" + fmt.Sprint(i%5), "COUNT", fmt.Sprint(i % 90), "STREAMS", key, ">",
				}
			},
			func(key string, i int) []string { return []string{"XACK", key, "g", entryID(-i), entryID(-i * 4)} },
			func(key string, i int) []string {
				return []string{"XAUTOCLAIM", key, "g", "c" + fmt.Sprint(i%5), "0", entryID(-i * 5), "COUNT", "9"}
			},
			func(key string, i int) []string {
				if i%40 == 0 {
					return []string{"XGROUP", "DESTROY", key, "g"}
				}
				return []string{"XGROUP", "DELCONSUMER", key, "g", "c" + fmt.Sprint(i%5)}
			},
		}},
	{"array", func(key string, i int) []string { return []string{"ARSET", key, fmt.Sprint(i), long(i)} },
		[]func(string, int) []string{
			func(key string, i int) []string { return []string{"ARSET", key, fmt.Sprint(2 * i), item(i), long(i)} },
			func(key string, i int) []string { return []string{"ARINSERT", key, long(i)} },
			func(key string, i int) []string { return []string{"ARDELRANGE", key, fmt.Sprint(i), fmt.Sprint(i + 2)} },
		}},
	{"pathhash", func(key string, i int) []string { return setPath(key, i, "f") }, []func(string, int) []string{
		func(key string, i int) []string { return setPath(key, 2*i, item(i%3)) },
		func(key string, i int) []string { return []string{"PHDEL", key, fmt.Sprint(i), "f"} },
		func(key string, i int) []string {
			return []string{"PHPATHDEL", key, fmt.Sprint(i + 99), "WITHSUBPATHS"}
		},
	}},
}

func setPath(key string, i int, field string) []string {
	return []string{"PHSET", key, fmt.Sprint(i), "FIELDS", "1", field, long(i)}
}

// entries counts the entries of streams.
var entries atomic.Int64

// entryID returns a new stream entry ID if n > 0, and otherwise the ID -n entries before the latest.
func entryID(n int) string {
	if n > 0 {
		return fmt.Sprintf("%d-1", entries.Add(1))
	}
	return fmt.Sprintf("%d-1", max(1, entries.Load()+int64(n)))
}

// stateOf is what a key holds, with the cursor of an array or the groups of a stream.
func stateOf(c *testkit.Client, key string) string {
	s := c.MustDo("DEBUG", "DIGEST-VALUE", key).String()
	switch kind := c.MustDo("TYPE", key).Text; {
	case kind == "array":
		return s + c.MustDo("ARNEXT", key).String()
	case kind != "stream":
		return s
	}
	s += c.MustDo("XINFO", "GROUPS", key).String()
	for _, e := range c.Do("XPENDING", key, "g", "-", "+", "1000000").Elems {
		s += fmt.Sprint("\n", e.Elems[0].Text, e.Elems[1].Text, e.Elems[3].Text) // without the idle time
	}
	info := c.MustDo("XINFO", "STREAM", key)
	for i, name := range info.Elems {
		if name.Text == "last-generated-id" || name.Text == "max-deleted-entry-id" || name.Text == "entries-added" {
			s += "\n" + info.Elems[i+1].String()
		}
	}
	return s
}

func item(i int) string { return fmt.Sprintf("member:%08d", i) }

// long returns member i, padded to a length that depends on i.
func long(i int) string { return item(i) + strings.Repeat("x", i*37%300) }

// fillLarge makes three large values of each type.
func fillLarge(c *testkit.Client) {
	for _, kind := range largeKinds {
		for k := range 3 {
			batch := make([][]string, largeMembers)
			for i := range batch {
				batch[i] = kind.fill(fmt.Sprint(kind.name, k), i)
			}
			c.Pipeline(batch...)
		}
	}
}

// changeLarge sends a batch of changes.
func changeLarge(c *testkit.Client, r *rng.Source) {
	batch := make([][]string, 20)
	for i := range batch {
		kind := largeKinds[r.Uint64n(uint64(len(largeKinds)))]
		key, other := fmt.Sprint(kind.name, r.Uint64n(5)), fmt.Sprint(kind.name, r.Uint64n(5))
		n := int(r.Uint64n(largeMembers))
		switch r.Uint64n(300) {
		case 0:
			batch[i] = []string{"DEL", key}
		case 1, 2, 3:
			batch[i] = []string{"RENAME", key, other}
		case 4, 5:
			batch[i] = []string{"COPY", key, other, "REPLACE"}
		case 6:
			batch[i] = []string{"EXPIRE", key, "10000"}
		default:
			batch[i] = kind.ops[r.Uint64n(uint64(len(kind.ops)))](key, n)
		}
	}
	c.Pipeline(batch...)
}

// changeAll has clients change large values until stop is called.
func changeAll(t *testing.T, s *Server) (stop func()) {
	var done atomic.Bool
	var all sync.WaitGroup
	for i := range 4 {
		c, r := client(t, s), rng.New(uint64(i))
		all.Go(func() {
			for !done.Load() {
				changeLarge(c, r)
			}
		})
	}
	return func() { done.Store(true); all.Wait() }
}

// states returns the state of each large value by key, and the digest of all data under "".
func states(c *testkit.Client) map[string]string {
	all := map[string]string{"": digest(c)}
	for _, kind := range largeKinds {
		for k := range 5 {
			key := fmt.Sprint(kind.name, k)
			all[key] = stateOf(c, key)
		}
	}
	return all
}

// ackDeleted acknowledges the pending stream entries that have been deleted. No command can recreate them, so an AOF
// base in command form omits them, as in Valkey.
func ackDeleted(c *testkit.Client) {
	for k := range 5 {
		key := fmt.Sprint("stream", k)
		for _, e := range c.Do("XPENDING", key, "g", "-", "+", "1000000").Elems {
			if id := e.Elems[0].Text; len(c.MustDo("XRANGE", key, id, id).Elems) == 0 {
				c.MustDo("XACK", key, "g", id)
			}
		}
	}
}

// TestRewritesOfLargeValues rewrites the AOF while clients change large values, and checks that it reproduces the data.
func TestRewritesOfLargeValues(t *testing.T) {
	testkit.Slow(t)
	for _, preamble := range []string{"yes", "no"} {
		t.Run("preamble "+preamble, func(t *testing.T) {
			fsys := vfs.NewMem()
			settings := []string{
				"appendonly", "yes", "appendfsync", "no", "aof-use-rdb-preamble", preamble, "aof-checksum", "yes",
			}
			s := startOn(t, fsys, nil, settings...)
			c := client(t, s)
			fillLarge(c)
			stop := changeAll(t, s)
			for range testkit.Cases(1, 3) {
				fillLarge(c)
				c.MustDo("BGREWRITEAOF")
				testkit.Eventually(t, "the rewrite", idle(s))
			}
			stop()
			if preamble == "no" {
				ackDeleted(c)
			}
			want := states(c)
			testkit.NoError(t, s.Close())
			got := states(client(t, startOn(t, fsys, nil, settings...)))
			for key := range want {
				if got[key] != want[key] {
					t.Errorf("%s differs: %.400s, want %.400s", key, got[key], want[key])
				}
			}
		})
	}
}

// TestSnapshotOfLargeValues checks that a snapshot of incrementally saved values equals the AOF replayed up to the
// start of the snapshot.
func TestSnapshotOfLargeValues(t *testing.T) {
	testkit.Slow(t)
	fsys := vfs.NewMem()
	s := startOn(t, fsys, nil, "appendonly", "yes", "appendfsync", "no", "auto-aof-rewrite-percentage", "0",
		"aof-checksum", "no") // so that an offset in the feed is one in the file
	control := client(t, s)
	fillLarge(control)
	defer changeAll(t, s)()
	for round := range testkit.Cases(1, 3) {
		if round > 0 {
			fillLarge(control) // restore the values that were shrunk or deleted
		}
		incr := aofAtSnapshot(t, s)
		testkit.Eventually(t, "the snapshot", idle(s))
		rdb, err := vfs.ReadFile(fsys, "/dump.rdb")
		testkit.NoError(t, err)
		ofRDB, ofAOF := vfs.NewMem(), vfs.NewMem()
		testkit.NoError(t, vfs.WriteFileAtomic(ofRDB, "/dump.rdb", rdb, 0o600))
		writeAOF(t, ofAOF, incr)
		got := client(t, startOn(t, ofRDB, nil))
		want := client(t, startOn(t, ofAOF, nil, "appendonly", "yes", "aof-load-truncated", "no"))
		if n := want.MustDo("DBSIZE").Int(); n < int64(2*len(largeKinds)) {
			t.Fatalf("DBSIZE = %d, want at least %d", n, 2*len(largeKinds))
		}
		for _, kind := range largeKinds {
			for k := range 5 {
				key := fmt.Sprint(kind.name, k)
				if g, w := stateOf(got, key), stateOf(want, key); g != w {
					t.Errorf("round %d: %s differs: %.400s, want %.400s", round, key, g, w)
				}
			}
		}
	}
	if err := s.persist.Info(); err.Saves == 0 {
		t.Error("nothing was saved")
	}
}
