package tier

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// The tier holds a compressed value as its frame. A load meets the same values plain, and at first sends them to the
// disk as they are.
func TestTierOfFramesFitsAgain(t *testing.T) {
	t.Parallel()
	const keys, step = 28_000, 1000 // a step fits in memory, so nothing goes cold before it is compressed
	settings := []string{
		"maxmemory 12mb", "tier-max-size 64mb", "value-compression yes", "value-compression-idle-seconds 0",
		"appendonly yes", "appendfsync no", "auto-aof-rewrite-percentage 0",
	}
	setText := func(i int) []string {
		return []string{"SET", key(i), testkit.Noise(i, 700) + strings.Repeat("-", 3300)}
	}
	n := start(t, settings...)
	for from := 0; from < keys; from += step {
		mustEach(t, n.Client, from, from+step, setText)
		testkit.Eventually(t, "the compression of the new values", func() bool {
			return n.InfoInt("sigrun_compressed_values")+n.InfoInt("tier_values") >= from+step
		})
		n.do("DEBUG TIER COLD")
	}
	want := n.digest()
	expectFit := func(how string, n *node) {
		const most = 13 * mb // a replica may exceed maxmemory a little
		if got := n.InfoInt("sigrun_memory_data_bytes"); got > most || n.digest() != want {
			t.Errorf("%s: got %d bytes in memory and the digest %s, want at most %d and %s",
				how, got, n.digest(), most, want)
		}
	}

	replica := start(t, settings...)
	replica.follow(n)
	expectFit("as a replica", replica)

	n.do("SAVE")
	n.stop()
	testkit.NoError(t, n.run())
	expectFit("from the AOF", n)

	n.stop()
	testkit.NoError(t, os.RemoveAll(filepath.Join(n.dir, "appendonlydir")))
	testkit.NoError(t, n.run("appendonly no"))
	expectFit("from the snapshot", n)
}
