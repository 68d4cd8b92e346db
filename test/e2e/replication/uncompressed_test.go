package replication

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// writeBatches sends 500 commands at a time, and returns how many were refused.
func writeBatches(c *testkit.Client, n int, command func(i int) []string) (refused int) {
	for i := 0; i < n; {
		var batch [][]string
		for ; i < n && len(batch) < 500; i++ {
			batch = append(batch, command(i))
		}
		for _, reply := range c.Pipeline(batch...) {
			if strings.HasPrefix(reply.Text, "OOM ") {
				refused++
			}
		}
	}
	return refused
}

func setKilobyte(i int) []string {
	return []string{"SET", fmt.Sprint("key:", i), strings.Repeat("v", 1000)}
}

func TestUncompressedLimitKeepsTheDataWithinAReplica(t *testing.T) {
	const room = 6 << 20
	compresses, offloads := []string{"value-compression yes"}, []string{"debug-tier-always yes"}
	evicts := "maxmemory-policy allkeys-lru"
	for name, test := range map[string]struct {
		settings []string
		writes   int
		command  func(i int) []string
	}{
		"compressed":          {compresses, 12_000, setKilobyte},
		"compressed, evicted": {append(compresses, evicts), 12_000, setKilobyte},
		"cold":                {offloads, 12_000, setKilobyte},
		"cold, evicted":       {append(offloads, evicts), 12_000, setKilobyte},
		"tiny": {nil, 150_000, func(i int) []string {
			return []string{"SET", fmt.Sprint("key:", i), fmt.Sprint("v", i)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Slow(t)
			f := harness.StartFleet(t, harness.Sigrun.With(test.settings...).With("value-compression-idle-seconds 0"),
				harness.Valkey.With("repl-backlog-size 16kb"))
			replica := f.Replicas[0]
			before := replica.Number("used_memory")
			f.Primary.Run("CONFIG SET maxmemory-uncompressed %d", f.Primary.Number("sigrun_uncompressed_bytes")+room)
			writeBatches(f.Primary.Dial(), test.writes, test.command)
			f.Converge()
			if share := float64(replica.Number("used_memory")-before) / room; share < 0.75 || share > 1.05 {
				t.Errorf("the replica has filled %.2f of its room, want 0.75 to 1.05", share)
			}
		})
	}
}

func TestUncompressedLimitFollowsThePolicy(t *testing.T) {
	const limit, writes = 1 << 20, 3000 // the limit holds about a third of the values
	k := harness.Sigrun.With("debug-tier-always yes", "value-compression yes")
	f := harness.StartFleet(t, k.With(fmt.Sprint("maxmemory-uncompressed ", limit)),
		k.With("maxmemory-uncompressed 1", "maxmemory-policy allkeys-lru"))
	primary, c := f.Primary, f.Primary.Dial()
	expectKeys := func(least, most int64) {
		t.Helper()
		primary.Await(fmt.Sprintf("%d to %d keys", least, most), func() bool {
			keys := c.MustDo("DBSIZE").Int()
			return least <= keys && keys <= most
		})
	}

	refused := int64(writeBatches(c, writes, setKilobyte))
	expectKeys(writes-refused, writes-refused)
	expectKeys(limit/1500, limit/1000)

	primary.Run("CONFIG SET maxmemory-policy allkeys-lru")
	if refused := writeBatches(c, writes, setKilobyte); refused > 0 {
		t.Errorf("a cache has refused %d writes", refused)
	}
	expectKeys(limit/1500, limit/1000)
	if n := strings.Count(primary.Process.Log(), "has reached maxmemory-uncompressed"); n != 1 {
		t.Errorf("the log names the setting %d times, want once", n)
	}

	primary.Run("CONFIG SET maxmemory-uncompressed %d", limit/2)
	expectKeys(limit/3000, limit/2000)

	primary.Run("CONFIG SET maxmemory-uncompressed 0")
	writeBatches(c, writes, setKilobyte)
	expectKeys(writes, writes)
	f.Converge() // the replica has ignored its own limit
}
