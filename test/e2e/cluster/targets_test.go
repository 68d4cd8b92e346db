package cluster

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestReshardToRedis(t *testing.T) {
	t.Parallel()
	for _, target := range []struct {
		redis harness.Kind
		tool  []string
	}{{harness.Redis70, ourCLI(t)}, {harness.Redis88, theirCLI(t)}} {
		c := create(t, 2, sigrun, target.redis)
		from, to := c.Nodes[0], c.Nodes[1]
		from.Run("RPUSH {06S}list a b") // in slot 0
		from.Run("XADD {06S}stream 1 f v")
		const reshard = "--cluster reshard @0 --cluster-from $0 --cluster-to $1 --cluster-slots 1 --cluster-yes"
		got := operate(t, from, to).run(target.tool, reshard)
		if n := to.Run("CLUSTER COUNTKEYSINSLOT 0").Int(); n != 2 {
			t.Fatalf("%s has %d keys, want 2, after:\n%s", target.redis, n, got)
		}
		to.Expect(":2", "LLEN", "{06S}list")
	}
}

func TestAtomicMigrationOfAValueAboveTheLimits(t *testing.T) {
	t.Parallel()
	testkit.NeedModule(t, "bloom")
	limited := sigrun.With("proto-max-bulk-len 1mb", "client-query-buffer-limit 1mb")
	c := create(t, 2, limited, limited)
	from, to := c.Nodes[0], c.Nodes[1]
	from.Run("CMS.INITBYDIM {b}counts 400000 2") // 3 MB
	from.Run("CMS.INCRBY {b}counts a 1")
	want := from.Run("DEBUG DIGEST").Text
	startExport(from, to)
	awaitJob(from, "success", "")
	to.AwaitReply("DEBUG DIGEST", want)
}

func TestAtomicMigrationOfArraysAndPathHashes(t *testing.T) {
	t.Parallel()
	c := create(t, 2, sigrun, sigrun)
	from, to := c.Nodes[0], c.Nodes[1]
	from.Run("ARRING {b}ring 3 a b c d")
	from.Run("PHMSET {b}paths a FIELDS 1 f v ab FIELDS 1 f w")
	want := from.Run("DEBUG DIGEST").Text
	startExport(from, to)
	awaitJob(from, "success", "")
	to.AwaitReply("DEBUG DIGEST", want)
	to.AwaitReply("ARNEXT {b}ring", "1")
}

func TestAddRedisNode(t *testing.T) {
	t.Parallel()
	added := harness.StartClusterNode(t, harness.Redis70)
	member := create(t, 1, sigrun).Nodes[0]
	member.Do("FUNCTION", "LOAD", library)
	operate(t, member, added).expect("--cluster add-node @1 @0", 0)
	added.AwaitReply("FUNCTION LIST", "lib")
}
