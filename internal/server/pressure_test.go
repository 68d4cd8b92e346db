package server_test

import (
	"fmt"
	"runtime"
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/testkit"
)

const smallCache = 32 << 20

// startFullCache returns a client of a cache that is full of small values. Eviction fragments its memory, and only
// commands defragment it.
func startFullCache(t *testing.T) *testkit.Client {
	c := testkit.StartSigrun(t, "--maxmemory", fmt.Sprint(smallCache), "--maxmemory-policy", "allkeys-random",
		"--maxmemory-eviction-tenacity", "100", "--value-compression", "no", "--enable-debug-command", "yes").Dial(t)
	c.MustDo("DEBUG", "PAUSE-CRON", "1")
	fill(c, "small", smallCache/1000)
	return c
}

// growValues writes as many bytes as the cache holds, in large values.
func growValues(c *testkit.Client) {
	value := testkit.Noise(0, 100_000)
	for i := range smallCache / len(value) {
		c.MustDo("SET", fmt.Sprint("large", i), value)
	}
}

func TestWritersCloseGapsWhenValuesGrow(t *testing.T) {
	testkit.Slow(t)
	c := startFullCache(t)
	growValues(c)
	// Real time bounds the work, so the remaining fragmentation depends on the machine. The benchmark limit-grow
	// measures it.
	for _, field := range []string{"active_defrag_hits", "sigrun_scavenged_bytes"} {
		if info(t, c, field) == 0 {
			t.Errorf("%s = 0, want more", field)
		}
	}
	if data := info(t, c, "sigrun_data_bytes"); data < smallCache-5<<20 {
		t.Errorf("%d bytes of data are left, want at least %d", data, smallCache-5<<20)
	}
}

// The Runtime account is the resident memory minus all other accounts. So if those miss some memory or count it twice,
// Runtime leaves its expected range.
func TestAccountsExplainTheResidentMemory(t *testing.T) {
	testkit.Slow(t)
	if runtime.GOOS != "linux" || testkit.Race || invariant.Enabled || testkit.Covering() {
		t.Skip("the resident size is read from /proc, and holds for a plain build")
	}
	c := testkit.StartSigrun(t, "--activedefrag", "no", "--io-threads", "2").Dial(t)
	const keys = 100_000
	fill(c, "k", keys)
	c.MustDo("EVAL", "for i = 0, ARGV[1] - 1, 2 do server.call('DEL', 'k' .. i) end", "0", fmt.Sprint(keys))
	const most = 50 << 20
	testkit.Eventually(t, "the rest to be the size of an empty server", func() bool {
		rest := info(t, c, "sigrun_memory_runtime_bytes")
		return rest > 5<<20 && rest < most && info(t, c, "used_memory_rss") > keys*1000
	})
}

func TestReadsDoNotCloseGaps(t *testing.T) {
	testkit.Slow(t)
	c := startFullCache(t)
	// The first read evicts keys for this value, which pushes fragmentation far over its limit.
	c.MustDo("SET", "large", testkit.Noise(0, smallCache/2))
	for range 10 {
		c.MustDo("GET", "small0")
	}
	if visited := info(t, c, "active_defrag_hits") + info(t, c, "active_defrag_misses"); visited > 0 {
		t.Errorf("defragmentation visited %d blocks during reads, want 0", visited)
	}
}
