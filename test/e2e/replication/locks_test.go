package replication

import (
	"fmt"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// setNoise sets count keys with a prefix to values of that size, which do not compress and which expire.
func setNoise(n *harness.Node, prefix string, count, size int) {
	for i := 0; i < count; {
		var sets [][]string
		for ; i < count && len(sets) < 500; i++ {
			sets = append(sets, []string{"SET", fmt.Sprint(prefix, i), testkit.Noise(size*count+i, size), "EX", "3600"})
		}
		n.Client().Pipeline(sets...)
	}
}

func TestAdaptiveSparesLocksAfterALoad(t *testing.T) {
	const locks, writes, large = 100, 20_000, 70
	restart := func(f *harness.Fleet) *harness.Node {
		f.Primary.Shutdown()
		f.Primary.Restart()
		return f.Primary
	}
	promote := func(f *harness.Fleet) *harness.Node {
		f.Converge()
		f.Replicas[0].Run("REPLICAOF NO ONE")
		return f.Replicas[0]
	}
	for name, c := range map[string]struct {
		settings []string
		follows  bool // a replica has got all writes
		load     func(f *harness.Fleet) *harness.Node
	}{
		"snapshot":    {settings: []string{"save 3600 1"}, load: restart},
		"volatile":    {settings: []string{"save 3600 1", "maxmemory-policy volatile-adaptive"}, load: restart},
		"compressed":  {settings: []string{"save 3600 1", "debug-compression-always yes"}, load: restart},
		"AOF":         {settings: []string{"appendonly yes"}, load: restart},
		"replication": {follows: true, load: promote},
		"twice": {settings: []string{"save 3600 1"}, load: func(f *harness.Fleet) *harness.Node {
			restart(f)
			return restart(f)
		}},
		"rewritten AOF": {settings: []string{"appendonly yes"}, load: func(f *harness.Fleet) *harness.Node {
			f.Primary.Run("BGREWRITEAOF")
			f.Primary.AwaitSaves()
			return restart(f)
		}},
		"DEBUG RELOAD": {load: func(f *harness.Fleet) *harness.Node {
			f.Primary.Run("DEBUG RELOAD")
			return f.Primary
		}},
		"full sync": {load: func(f *harness.Fleet) *harness.Node {
			f.AddReplica(f.Primary.Kind).AwaitLink()
			return promote(f)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := harness.Sigrun.With("maxmemory 8mb", "maxmemory-policy allkeys-adaptive").With(c.settings...)
			f := harness.StartFleet(t, k)
			if c.follows {
				f.AddReplica(k).AwaitLink()
			}
			setNoise(f.Primary, "old", writes, 500)
			keys := int(f.Primary.Run("DBSIZE").Int())
			setNoise(f.Primary, "lock", locks, 10)
			setNoise(f.Primary, "later", keys/50, 500)

			n := c.load(f)
			// Large values evict many keys, while the locks stay among the most recently written tenth.
			setNoise(n, "large", large, 40_000)
			n.Await("the eviction of a third of the keys", func() bool { return int(n.Run("DBSIZE").Int()) < keys*2/3 })
			if left, recent := int(n.Run("DBSIZE").Int()), locks+keys/50+large; left < 10*recent {
				t.Fatalf("%d keys are left, want so many that the last %d are within a tenth", left, recent)
			}
			if held := len(n.Run("KEYS lock*").Elems); held != locks {
				t.Errorf("%d of %d locks are left", held, locks)
			}
		})
	}
}

func TestValkeyLoadsTheAgesOfKeys(t *testing.T) {
	t.Parallel()
	f := harness.StartFleet(t, harness.Sigrun.With("maxmemory-policy allkeys-adaptive"))
	setNoise(f.Primary, "key", 1000, 10)
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu"} {
		f.AddReplica(harness.Valkey.With("maxmemory-policy " + policy)).AwaitLink()
	}
	f.Converge()
}
