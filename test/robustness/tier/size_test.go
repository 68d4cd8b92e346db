package tier

import (
	"strconv"
	"testing"

	"sigrun/internal/testkit"
)

// The snapshot or the AOF may have taken much of the space that was free at the first start.
func TestStartWithLessFreeSpace(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]func(n *node){
		"snapshot": func(n *node) {
			n.do("SAVE")
			n.stop()
		},
		"aof":     func(n *node) { n.stop() },
		"planned": func(n *node) { n.shutDown() },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, "maxmemory-policy allkeys-lru", "auto-aof-rewrite-percentage 0")
			if name != "snapshot" {
				n.settings = append(n.settings, withAOF)
			}
			testkit.NoError(t, n.run())
			keys := keysFor(5 * maxMemory)
			n.fill(0, keys)
			restart(n)

			n.space.Store(60 * mb) // 80% of that holds 12 MB of values
			testkit.NoError(t, n.run())
			if used := n.InfoInt("sigrun_data_bytes"); used > maxMemory {
				t.Errorf("the data takes %d bytes of memory, want at most %d", used, maxMemory)
			}
			if free := n.InfoInt("tier_capacity_bytes") - n.InfoInt("tier_live_bytes"); free > maxMemory {
				t.Errorf("the tier has taken room for %d bytes more than the data needs", free)
			}
			// A tier that is beyond its size would now evict all the values that do not fit.
			n.fill(keys, keys+keysFor(maxMemory/2))
			if kept := int(n.do("DBSIZE").Int()); kept < keys*9/10 {
				t.Errorf("%d of %d keys are left", kept, keys)
			}
		})
	}
}

func TestSizeFollowsFreedSpace(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.space.Store(1)
	testkit.NoError(t, n.run())
	n.await("tier_state", "full")

	n.space.Store(1000 * mb)
	n.await("tier_max_file_bytes", strconv.Itoa(800*mb))
	n.fill(0, keysFor(2*maxMemory))

	// A snapshot that is being written must not make a cache evict its keys.
	n.space.Store(100 * mb)
	n.do("CONFIG SET tier-timeout 500000")
	if size := n.InfoInt("tier_max_file_bytes"); size < 800*mb {
		t.Errorf("the size has fallen to %d bytes", size)
	}
	n.do("CONFIG SET tier-max-size 50%")
	if size := n.InfoInt("tier_max_file_bytes"); size > 60*mb {
		t.Errorf("a new percentage has given %d bytes, want about 50 MB", size)
	}
}

func TestLoadKeepsToASizeInBytes(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.fill(0, keysFor(5*maxMemory))
	n.do("SAVE")
	n.stop()
	testkit.NoError(t, n.run(smallTier))
	n.expectInfo("tier_max_file_bytes", 64*mb)
}
