package modules

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// startEvictingCache starts a server with a maxmemory of 40 MB, and nearly fills it with volatile
// keys. It takes about 20 MB of new data without evicting first.
func startEvictingCache(t *testing.T, policy string, args ...string) (*testkit.Server, *testkit.Client) {
	args = append([]string{"--maxmemory", "40mb", "--maxmemory-policy", policy, "--value-compression", "no",
		"--memory-limit", "80mb"}, args...)
	s := testkit.StartSigrun(t, args...)
	c := s.Dial(t)
	c.MustDo("EVAL", "for i = 1, 3000 do server.call('SETEX', 'f' .. i, 9999, ARGV[1]) end", "0", repeat("x", 12_000))
	if used := c.InfoInt("used_memory"); used < 35<<20 {
		t.Fatalf("the keys do not nearly fill the cache: %d bytes are used", used)
	}
	return s, c
}

// largeSketch is the shape of a count-min sketch of 30 MB.
const largeSketch = " 7500000 1"

// growingDocument gets a size of 25 MB.
var growingDocument = greedy{"JSON.SET k $ " + jsonArray("0", 5000), "JSON.SET k $[*] " + jsonString(5000)}

func wantOOM(t *testing.T, got testkit.Reply) {
	t.Helper()
	if !got.IsError() || !strings.Contains(got.Text, "OOM ") {
		t.Errorf("got %.80q, want OOM", got.Raw)
	}
}

func TestCacheEvictsForALargeWrite(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	for g, memoryLimit := range map[greedy]string{
		{"", "BF.RESERVE k 0.001 15000000"}:   "80mb",
		{"", "CMS.INITBYDIM k" + largeSketch}: "80mb",
		{growingFilter, "BF.MADD k b c"}:      "80mb",
		growingDocument:                       "128mb", // a document needs room for its copies
	} {
		_, c := startEvictingCache(t, "volatile-lru", "--memory-limit", memoryLimit)
		converse(t, c, g.prepare+"; CONFIG RESETSTAT")
		got := c.Do(strings.Fields(g.command)...)
		if strings.Contains(string(got.Raw), "OOM") || c.MustDo("MEMORY", "USAGE", "k").Int() < 24<<20 {
			t.Fatalf("%.40s: got %.80q, want success and a key of at least 24 MB", g.command, got.Raw)
		}
		if keys := c.MustDo("DBSIZE").Int(); keys < 100 {
			t.Errorf("%.40s has left %d keys, want at least 100", g.command, keys)
		}
		name := strings.ToLower(strings.Fields(g.command)[0])
		stats := strings.ToLower(c.MustDo("INFO", "commandstats", "errorstats").Text)
		if !strings.Contains(stats, name+":calls=1,") || strings.Contains(stats, "errorstat_") {
			t.Errorf("want one call and no errors in the statistics, got:\n%s", stats)
		}
	}
}

func TestCacheEvictsNothingInVain(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	_, c := startEvictingCache(t, "allkeys-lru")
	converse(t, c, "BF.RESERVE grown 0.001 1 EXPANSION 90000000; BF.ADD grown a; "+oneLongText)
	before := c.MustDo("DEBUG", "DIGEST").Text
	wantOOM(t, c.Do("CMS.INITBYDIM", "c", "11000000", "1"))
	wantOOM(t, c.Do("BF.ADD", "grown", "b"))
	wantOOM(t, c.Do("JSON.GET", "k", sameElement(350)))
	wantOOM(t, c.Do("EVAL", "return server.call('CMS.INITBYDIM', 'c', 7500000, 1)", "0"))
	converse(t, c, "MULTI; CMS.INITBYDIM c"+largeSketch)
	if got := c.Do("EXEC"); !strings.HasPrefix(got.Text, "EXECABORT") || !strings.Contains(got.Text, "OOM ") {
		t.Errorf("EXEC: got %s, want an abort for OOM", got)
	}
	converse(t, c, "CONFIG SET sketch-max-allocation 1mb; CMS.INITBYDIM c"+largeSketch+" => -")
	if c.MustDo("DEBUG", "DIGEST").Text != before {
		t.Errorf("the data has changed, and %s keys were evicted", c.Info("evicted_keys"))
	}
}

func TestCacheEvictsNothingForADocumentThatCannotBeSaved(t *testing.T) {
	_, c := startEvictingCache(t, "allkeys-lru")
	converse(t, c, growingDocument.prepare)
	before := c.MustDo("DBSIZE").Int()
	wantOOM(t, c.Do(strings.Fields(growingDocument.command)...))
	if keys := c.MustDo("DBSIZE").Int(); keys != before {
		t.Errorf("%d of %d keys are left", keys, before)
	}
}

func TestCacheRefusesWhenNothingMayBeEvicted(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	_, c := startEvictingCache(t, "volatile-lru")
	c.MustDo("EVAL", "for i = 1, 3000 do server.call('PERSIST', 'f' .. i) end", "0")
	create := strings.Fields("CMS.INITBYDIM k" + largeSketch)
	wantOOM(t, c.Do(create...))
	c.MustDo("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	c.MustDo(create...)
}

// TestCacheEvictsForSeveralClients also checks that the replies of a pipeline keep their order, and
// that a replica gets each write once.
func TestCacheEvictsForSeveralClients(t *testing.T) {
	testkit.Long(t, "it replicates 120 MB")
	s, c := startEvictingCache(t, "allkeys-lru",
		"--io-threads", "4", "--io-threads-always-active", "yes", "--repl-diskless-sync-delay", "0")
	replica := testkit.StartSigrun(t, "--replicaof", "127.0.0.1", strconv.Itoa(s.Port)).Dial(t)
	moduletest.AwaitInfo(t, replica, "master_link_status:up")
	var clients sync.WaitGroup
	for i := range 4 {
		client := s.Dial(t)
		requests := "ECHO before\r\nCMS.INITBYDIM k" + strconv.Itoa(i) + largeSketch + "\r\nECHO after\r\n"
		testkit.NoError(t, client.SendRaw([]byte(requests)))
		clients.Go(func() {
			for _, want := range []string{"before", "OK", "after"} {
				if got, err := client.Receive(); err != nil || got.Text != want {
					t.Errorf("got %q and %v, want %s", got.Raw, err, want)
				}
			}
		})
	}
	clients.Wait()
	testkit.Eventually(t, "the same data on the replica", func() bool {
		return c.MustDo("DEBUG", "DIGEST").Text == replica.MustDo("DEBUG", "DIGEST").Text
	})
}

// Only the first of these writes needs the room.
func TestCacheEvictsOnceForTheSameWrite(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	for _, loops := range []string{"1", "4"} {
		s, c := startEvictingCache(t, "volatile-lru", "--io-threads", loops)
		converse(t, c, growingFilter+"; CLIENT PAUSE 600000 WRITE")
		var writers []*testkit.Client
		for i := range 4 {
			writer := s.Dial(t)
			writer.Send("BF.ADD", "k", strconv.Itoa(i))
			writers = append(writers, writer)
		}
		moduletest.AwaitInfo(t, c, "blocked_clients:4")
		c.MustDo("CLIENT", "UNPAUSE")
		for _, writer := range writers {
			if got, err := writer.Receive(); err != nil || got.Int() != 1 {
				t.Errorf("got %q and error %v, want 1", got.Raw, err)
			}
		}
		converse(t, c, "BF.CARD k => :5")
		if keys := c.MustDo("DBSIZE").Int(); keys < 100 {
			t.Errorf("%d keys are left with %s loops, want at least 100", keys, loops)
		}
	}
}

// growingFilter makes a Bloom filter that takes 30 MB for its next item.
const growingFilter = "BF.RESERVE k 0.001 1 EXPANSION 14000000; BF.ADD k a"

func TestCacheSparesTheKeyOfTheWrite(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	_, c := startEvictingCache(t, "volatile-ttl")
	converse(t, c, growingFilter+"; EXPIRE k 1000") // so it is the first to go
	converse(t, c, "BF.INSERT k NOCREATE ITEMS b => *[:1")
}

func TestFullCacheGroupsManyRows(t *testing.T) {
	testkit.Long(t, "it indexes 60,000 keys")
	_, c := startEvictingCache(t, "volatile-lru")
	converse(t, c, "FT.CREATE i PREFIX 1 h SCHEMA n NUMERIC SORTABLE")
	c.MustDo("EVAL", "for i = 1, 60000 do server.call('HSET', 'h' .. i, 'n', i) end", "0")
	testkit.Eventually(t, "the end of the eviction", func() bool {
		used, _ := strconv.Atoi(c.Info("used_memory"))
		return used < 42<<20
	})
	converse(t, c, "FT.AGGREGATE i * GROUPBY 1 @n REDUCE COUNT 0 AS c SORTBY 1 @n MAX 1 TIMEOUT 0 => *[:60000")
}

// TestCacheEvictsAfterAPause mostly begins the pause while keys are being evicted.
func TestCacheEvictsAfterAPause(t *testing.T) {
	testkit.Long(t, "it writes 120,000 keys")
	s, c := startEvictingCache(t, "volatile-lru")
	c.MustDo("FLUSHALL", "SYNC") // small keys take longer to evict
	c.MustDo("EVAL", "for i = 1, 120000 do server.call('SETEX', i, 9999, ARGV[1]) end", "0", repeat("x", 280))
	writer := s.Dial(t)
	// The echo leaves with the tick in which the write begins to wait.
	testkit.NoError(t, writer.SendRaw([]byte("ECHO sent\r\nCMS.INITBYDIM k"+largeSketch+"\r\n")))
	_, err := writer.Receive()
	testkit.NoError(t, err)
	c.MustDo("CLIENT", "PAUSE", "200", "WRITE")
	if got, err := writer.Receive(); err != nil || got.Text != "OK" {
		t.Errorf("got %q and error %v, want OK", got.Raw, err)
	}
}
