package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// thin stores 20 MB and deletes nine keys of ten.
func thin(c *testkit.Client) {
	const keys = 20_000
	fill(c, "k", keys)
	del := []string{"DEL"}
	for i := range keys {
		if i%10 != 0 {
			del = append(del, "k"+strconv.Itoa(i))
		}
	}
	c.MustDo(del...)
}

// compact reports whether the allocator holds little more than the 2 MB of data that thin leaves.
func compact(t *testing.T, c *testkit.Client) bool {
	words := strings.Fields(c.MustDo("MEMORY", "MALLOC-STATS").Text)
	provided, err := strconv.Atoi(words[len(words)-1])
	testkit.NoError(t, err)
	return provided < 5<<20
}

func TestMemoryReturnsByDefault(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t).Dial(t)
	thin(c)
	testkit.Eventually(t, "memory to be returned", func() bool {
		return compact(t, c) && info(t, c, "active_defrag_running") == 0
	})
	for _, field := range []string{"hits", "misses", "key_hits", "key_misses"} {
		if info(t, c, "active_defrag_"+field) == 0 {
			t.Errorf("active_defrag_%s = 0, want more", field)
		}
	}
}

func TestPurgeWhenDefragIsOff(t *testing.T) {
	testkit.Long(t, "it fills two servers")
	for _, off := range [][]string{{"--activedefrag", "no"}, {"--active-defrag-ignore-bytes", "100mb"}} {
		c := testkit.StartSigrun(t, off...).Dial(t)
		thin(c)
		testkit.Eventually(t, "empty slabs to be returned", func() bool {
			return info(t, c, "sigrun_scavenged_bytes") > 0
		})
		if compact(t, c) || info(t, c, "active_defrag_hits") > 0 {
			t.Errorf("defragmented in spite of %s", off)
		}
		c.MustDo("MEMORY", "PURGE")
		if !compact(t, c) {
			t.Error("MEMORY PURGE answered before memory was returned")
		}
		got := c.Pipeline([]string{"MULTI"}, []string{"MEMORY", "PURGE"}, []string{"EXEC"})[2].String()
		if !strings.Contains(got, "OK") {
			t.Errorf("MEMORY PURGE in a transaction = %s, want OK", got)
		}
	}
}

func TestImportModeKeepsTheLimit(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t, "--import-mode", "yes").Dial(t)
	limit(t, c, "allkeys-lru", 1<<20)
	refused := fill(c, "k", 10_000)
	if kept := c.MustDo("DBSIZE").Int(); refused == 0 || int(kept)+refused != 10_000 {
		t.Errorf("%d keys refused and %d kept, want some refused and 10000 in all", refused, kept)
	}
	c.MustDo("CONFIG", "SET", "import-mode", "no")
	if refused := fill(c, "more", 10); refused > 0 {
		t.Errorf("%d writes were refused after the import", refused)
	}
}

func TestMemoryUsageIsNoAccess(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("SET", "k", "v")
	c.MustDo("MEMORY", "USAGE", "k")
	c.MustDo("MEMORY", "USAGE", "absent")
	if n := info(t, c, "keyspace_hits") + info(t, c, "keyspace_misses"); n != 0 {
		t.Errorf("hits plus misses = %d, want 0", n)
	}
}

func TestHashSeedLetsCursorsTravel(t *testing.T) {
	t.Parallel()
	var servers [2]*testkit.Client
	for i, loops := range []string{"1", "16"} { // the partition counts differ too
		servers[i] = testkit.StartSigrun(t, "--hash-seed", "shared", "--io-threads", loops).Dial(t)
		fill(servers[i], "k", 999)
		servers[i].MustDo("EVAL", "for i = 1, 1000 do redis.call('SADD', KEYS[1], 'm' .. i) end", "1", "set")
	}
	for _, scan := range [][]string{{"SCAN"}, {"SSCAN", "set"}} {
		seen := map[string]bool{}
		for i, cursor := 0, "0"; i == 0 || cursor != "0"; i++ {
			reply := servers[i%2].MustDo(append(scan, cursor)...)
			cursor = reply.Elems[0].Text
			for _, e := range reply.Elems[1].Elems {
				seen[e.Text] = true
			}
		}
		if len(seen) != 1000 {
			t.Errorf("%s on two servers in turn saw %d of 1000", scan[0], len(seen))
		}
	}
}

func TestExpiredFieldsNotifyBothClasses(t *testing.T) {
	t.Parallel()
	s := testkit.StartSigrun(t)
	c, listener := s.Dial(t), s.Dial(t)
	const channel = "__keyevent@0__:hexpired"
	listener.MustDo("SUBSCRIBE", channel)
	for _, classes := range []string{"Ex", "Eh", "Exh"} {
		c.MustDo("CONFIG", "SET", "notify-keyspace-events", classes)
		c.MustDo("HSETEX", "k", "PX", "1", "FIELDS", "1", "f", "v")
		testkit.Eventually(t, "the field to expire", func() bool { return c.MustDo("DBSIZE").Int() == 0 })
		c.MustDo("PUBLISH", channel, "end")
		for _, want := range []string{"k", "end"} {
			message, err := listener.ReceiveAny()
			testkit.NoError(t, err)
			if message.Elems[2].Text != want {
				t.Fatalf("with %s: got %s, want %s", classes, message, want)
			}
		}
	}
}

// The writes of one tick have to count against the limit before their loop has published them.
func TestPipelineIsRefusedAtTheLimit(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t, "--io-threads", "1", "--value-compression", "no").Dial(t)
	// Raise maxmemory so far that a loop can leave all the writes below unpublished.
	c.MustDo("SETRANGE", "large", "40000000", "x")
	const room, size = 8000, 1000
	limit := info(t, c, "used_memory") - info(t, c, "mem_not_counted_for_evict") + room
	c.MustDo("CONFIG", "SET", "maxmemory", fmt.Sprint(limit))
	var writes [][]string
	for i := range 12 {
		writes = append(writes, []string{"SET", strconv.Itoa(i), strings.Repeat("x", size)})
	}
	c.Pipeline(writes...)
	if stored := c.MustDo("DBSIZE").Int() - 1; stored < 1 || stored > room/size+1 {
		t.Errorf("%d values were stored, want 1 to %d", stored, room/size+1)
	}
}
