package compress_test

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/memory"
	"sigrun/internal/testkit"
)

// load sets the keys from..to-1 as fast as it can, and returns how many were refused.
func load(c *testkit.Client, from, to int, value func(n int) string) (refused int) {
	for from < to {
		var sets [][]string
		for ; from < to && len(sets) < 200; from++ {
			sets = append(sets, []string{"SET", "key:" + strconv.Itoa(from), value(from)})
		}
		for _, reply := range c.Pipeline(sets...) {
			if reply.IsError() {
				refused++
			}
		}
	}
	return refused
}

func port(t *testing.T, s *testkit.Server) string {
	_, port, err := net.SplitHostPort(s.Addr)
	testkit.NoError(t, err)
	return port
}

// follow makes a server a replica, and returns a client of it once it is in sync.
func follow(t *testing.T, replica, primary *testkit.Server) *testkit.Client {
	c := replica.Dial(t)
	c.MustDo("REPLICAOF", "127.0.0.1", port(t, primary))
	testkit.Eventually(t, "the sync", func() bool { return c.Info("master_link_status") == "up" })
	return c
}

func awaitRewrite(t *testing.T, c *testkit.Client) {
	testkit.Eventually(t, "the rewrite", func() bool {
		info := c.ReadInfo("persistence")
		return info.Int(t, "aof_rewrite_in_progress")+info.Int(t, "aof_rewrite_scheduled") == 0
	})
}

// The pages take twice the limit unless they are compressed.
const (
	limit = 10 << 20
	pages = 5000
)

var limited = []string{"--maxmemory", strconv.Itoa(limit)}

func page(n int) string { return strings.Repeat(testkit.Document(n), 7) }

// dataPeak bounds the data in bytes while it is being loaded: the limit with its margin.
const dataPeak = limit + 1<<20

// TestCompressesBeforeItRefuses gives the background next to no time, so that the writers have to do the work.
func TestCompressesBeforeItRefuses(t *testing.T) {
	testkit.Slow(t)
	for mode, fit := range map[string]bool{"auto": true, "no": false} {
		c := start(t, append(limited, "--value-compression", mode, "--value-compression-cpu-percent", "1")...).Dial(t)
		if refused := load(c, 0, pages, page); (refused == 0) != fit {
			t.Errorf("%s: %d of %d writes were refused, want all to fit: %v", mode, refused, pages, fit)
		}
		if data := c.InfoInt("sigrun_data_bytes"); data > dataPeak {
			t.Errorf("%s: the data takes %d bytes, want at most %d", mode, data, dataPeak)
		}
	}
}

func TestCompressesBeforeItEvicts(t *testing.T) {
	c := start(t, "--maxmemory-policy", "allkeys-lru").Dial(t)
	load(c, 0, pages, page)
	if n := c.InfoInt("sigrun_compressions"); n > 0 {
		t.Errorf("%d values were compressed without a limit", n)
	}
	c.MustDo("CONFIG", "SET", "maxmemory", strconv.Itoa(limit))
	testkit.Eventually(t, "the limit", func() bool { return c.InfoInt("sigrun_data_bytes") < limit })
	if evicted := c.InfoInt("evicted_keys"); evicted > pages/10 {
		t.Errorf("%d of %d keys were evicted, want at most a tenth", evicted, pages)
	}

	noise := testkit.Noise(1, 5000)
	refused := load(c, pages, 2*pages, func(int) string { return noise })
	if data := c.InfoInt("sigrun_data_bytes"); refused > 0 || data > dataPeak {
		t.Errorf("noise: %d writes refused, %d bytes of data; want 0 and at most %d", refused, data, dataPeak)
	}
}

// TestGapsAreClosed has a config file that turns defragmentation off, as Valkey's default does.
func TestGapsAreClosed(t *testing.T) {
	testkit.Slow(t)
	c := start(t, "--activedefrag", "no", "--value-compression", "yes", "--value-compression-idle-seconds", "0").Dial(t)
	load(c, 0, pages, func(n int) string { return page(n) + testkit.Noise(n, 1000) })
	testkit.Eventually(t, "compression", func() bool { return c.InfoInt("sigrun_compressions") >= pages })
	thin := []string{"DEL"}
	for n := range pages {
		if n%4 > 0 {
			thin = append(thin, "key:"+strconv.Itoa(n))
		}
	}
	c.MustDo(thin...)
	if moved := c.InfoInt("active_defrag_hits"); moved > 0 {
		t.Errorf("%d blocks have moved without a limit", moved)
	}
	c.MustDo("CONFIG", "SET", "maxmemory", "1mb")
	testkit.Eventually(t, "defragmentation", func() bool { return c.InfoInt("active_defrag_hits") > 0 })
}

// TestCompressesForALargeWrite has a module's command reserve more than the margin above maxmemory.
func TestCompressesForALargeWrite(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	testkit.Long(t, "it fills a cache")
	c := start(t, "--maxmemory", "40mb", "--maxmemory-policy", "allkeys-lru").Dial(t)
	load(c, 0, 7000, page)
	c.MustDo("CMS.INITBYDIM", "sketch", "7500000", "1")
	testkit.Eventually(t, "data within maxmemory", func() bool { return c.InfoInt("used_memory_dataset") <= 40<<20 })
	if evicted := c.InfoInt("evicted_keys"); evicted > 700 {
		t.Errorf("%d of 7000 keys were evicted, want at most 700", evicted)
	}
}

// TestLoadsFit loads data that fits only compressed. Nothing is idle, and the background has next to no time.
func TestLoadsFit(t *testing.T) {
	testkit.Long(t, "it loads 20 MB five times")
	settings := append(limited, "--value-compression-idle-seconds", "9999", "--value-compression-cpu-percent", "1")
	primary := start(t, "--appendonly", "yes", "--auto-aof-rewrite-percentage", "0")
	c := primary.Dial(t)
	streamed := follow(t, start(t, settings...), primary)
	load(c, 0, pages, page)
	c.MustDo("WAIT", "1", "0")
	c.MustDo("SAVE")
	digest := c.MustDo("DEBUG", "DIGEST").Text
	expect := func(what string, c *testkit.Client) {
		// The pages that the allocator has taken show the peak, because it returns them only after a second.
		if mapped := c.InfoInt("sigrun_data_mapped_bytes"); mapped > limit*7/4 {
			t.Errorf("%s takes %d bytes, want at most %d", what, mapped, limit*7/4)
		}
		if got := c.MustDo("DEBUG", "DIGEST").Text; got != digest {
			t.Errorf("%s has the digest %s, want %s", what, got, digest)
		}
	}
	expect("the stream", streamed)
	expect("a full sync", follow(t, start(t, settings...), primary))
	for _, aof := range []string{"yes", "no"} {
		primary.Do("SAVE") // a start without the AOF needs a snapshot that is newer
		primary.Stop()
		primary.Restart(append(settings, "--appendonly", aof)...)
		expect("a start with appendonly "+aof, primary.Dial(t))
	}
}

func TestDictionariesComeAndGo(t *testing.T) {
	c := start(t, eager...).Dial(t)
	const keys = 2000
	small := func() bool {
		info := c.ReadInfo("sigrun")
		all := info.Int(t, "sigrun_compressed_values") == keys
		return all && 4*info.Int(t, "sigrun_compressed_bytes") < info.Int(t, "sigrun_compressed_plain_bytes")
	}
	load(c, 0, keys, testkit.Document)
	testkit.Eventually(t, "a dictionary to be used", small)
	if testkit.All() {
		testkit.Eventually(t, "a dictionary for other data", func() bool {
			load(c, 0, keys, func(n int) string { return strings.ToUpper(testkit.Document(n)) })
			awaitInfo(t, c, "sigrun_compressed_values", keys)
			return small()
		})
		awaitInfo(t, c, "sigrun_compression_dictionaries", 1)
	}

	c.MustDo("CONFIG", "SET", "value-compression", "no")
	awaitInfo(t, c, "sigrun_compressed_values", 0)
	awaitInfo(t, c, "sigrun_compression_dictionary_bytes", 0)
}

// bitmap is a megabyte that compresses well.
func bitmap(n int) string {
	return strings.Repeat(strings.Repeat("\x00", 4000)+testkit.Noise(n, 96), 256)
}

func repeated(n int, line ...string) [][]string { return slices.Repeat([][]string{line}, n) }

func TestReadsOfHotValuesTakeLittleMemory(t *testing.T) {
	testkit.Slow(t)
	const keys, reads = 20, 100
	c := start(t, limited...).Dial(t)
	load(c, 0, keys, bitmap)
	load(c, keys, 1000, page)
	for n := range keys {
		c.Pipeline(repeated(reads, "GETBIT", "key:"+strconv.Itoa(n), "7")...)
		if data := c.InfoInt("sigrun_data_bytes"); data > dataPeak {
			t.Fatalf("the data takes %d bytes, want at most %d", data, dataPeak)
		}
		c.MustDo("SET", "key:999", "written")
	}
}

// A use of a compressed leaderboard costs thirty times as much as one of a plain one.
func TestFullCacheEvictsForValuesInUse(t *testing.T) {
	testkit.Slow(t)
	const boards = 250
	c := start(t, "--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru").Dial(t)
	for n := 0; c.InfoInt("evicted_keys") == 0; n += 200 {
		load(c, n, n+200, func(n int) string { return testkit.Noise(n, 3000) })
	}
	var increments [][]string
	for n := range boards {
		add := []string{"ZADD", "board:" + strconv.Itoa(n)}
		for player := range 700 {
			add = append(add, strconv.Itoa(player), "player:"+strconv.Itoa(player))
		}
		c.MustDo(add...)
		increments = append(increments, []string{"ZINCRBY", add[1], "1", "player:7"})
	}
	c.MustDo("CONFIG", "SET", "value-compression-idle-seconds", "0")
	testkit.Eventually(t, "compression", func() bool { return c.InfoInt("sigrun_compressed_values") > boards*3/4 })
	c.MustDo("CONFIG", "SET", "value-compression-idle-seconds", "3")

	const rounds = 15
	for round := range rounds {
		from := 100_000 + 200*round
		load(c, from, from+200, func(n int) string { return testkit.Noise(n, 3000) })
		c.Pipeline(increments...)
	}
	if n := c.InfoInt("sigrun_compression_expansions"); n > 4*boards {
		t.Errorf("%d changes of %d values have expanded them %d times", rounds*boards, boards, n)
	}
}

// The values in use fit only while most of them are compressed, so a cache must not evict one to expand another.
func TestCrowdedCacheKeepsValuesInUse(t *testing.T) {
	testkit.Slow(t)
	const keys = 1500
	c := start(t, append(limited, "--maxmemory-policy", "allkeys-lru")...).Dial(t)
	load(c, 0, keys, func(n int) string { return strings.Repeat(strings.Repeat("\x00", 4000)+testkit.Noise(n, 96), 8) })
	var reads [][]string
	for n := range keys {
		reads = append(reads, []string{"GETBIT", "key:" + strconv.Itoa(n), "7"})
	}
	before := c.MustDo("DBSIZE").Int()
	for range 10 * memory.SteadyUses {
		c.Pipeline(reads...)
		if data := c.InfoInt("sigrun_data_bytes"); data > dataPeak {
			t.Fatalf("the data takes %d bytes, want at most %d", data, dataPeak)
		}
	}
	if lost := before - c.MustDo("DBSIZE").Int(); lost > before/100 {
		t.Errorf("reads have evicted %d of %d keys, want at most a hundredth", lost, before)
	}
}

// A hash whose fields expire cannot be compressed.
func TestExpiringFieldsStayNearTheLimit(t *testing.T) {
	testkit.Slow(t)
	c := start(t, limited...).Dial(t)
	for n := range pages {
		c.MustDo("HSET", strconv.Itoa(n), "page", page(n))
	}
	refused := 0
	for n := range pages {
		if c.Do("HEXPIRE", strconv.Itoa(n), "9999", "FIELDS", "1", "page").IsError() {
			refused++
		}
	}
	if data := c.InfoInt("sigrun_data_bytes"); data > dataPeak+64<<10 || refused == 0 || refused == pages {
		t.Errorf("%d refusals and %d bytes of data; want some, and at most %d", refused, data, dataPeak+64<<10)
	}
}

// One script can read all values between two checks of the free memory.
func TestReadsSpendTheFreeMemoryOnce(t *testing.T) {
	const keys = 20
	const script = "for i = 0, 19 do for _ = 1, 4 do redis.call('getbit', 'key:' .. i, 7) end end " +
		"return string.match(redis.call('info', 'sigrun'), 'sigrun_data_bytes:(%d+)')"
	c := start(t, "--value-compression", "yes", "--value-compression-idle-seconds", "1", "--maxmemory", "16mb").Dial(t)
	load(c, 0, keys, bitmap)
	awaitInfo(t, c, "sigrun_compressed_values", keys)
	c.MustDo("CONFIG", "SET", "value-compression-idle-seconds", "9999")
	testkit.Eventually(t, "room for expansions", func() bool {
		c.Pipeline(repeated(4, "GETBIT", "key:0", "7")...)
		return c.InfoInt("sigrun_compressed_values") < keys
	})
	if data := c.MustDo("EVAL", script, "0").Int(); data > 16<<20 {
		t.Errorf("the data takes %d bytes, want at most 16 MiB", data)
	}
}

// GETBIT takes constant time, and so is not timed. But here it has to decode a megabyte.
func TestReadsOfLargeValuesGiveWay(t *testing.T) {
	c := start(t, "--value-compression", "yes", "--value-compression-idle-seconds", "1").Dial(t)
	c.MustDo("SET", "bits", bitmap(1))
	awaitInfo(t, c, "sigrun_compressed_values", 1)
	c.MustDo("GETBIT", "none", "7") // the first call of any command is timed
	before := c.InfoInt("sigrun_yields")
	c.Pipeline(repeated(memory.SteadyUses-1, "GETBIT", "bits", "7")...)
	if c.InfoInt("sigrun_yields") == before {
		t.Error("sigrun_yields is unchanged, want the reads to yield to other clients")
	}
}
