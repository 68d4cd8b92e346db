package cluster

import (
	"testing"

	"sigrun/internal/testkit"
)

func redisOf(series string) kind {
	return func(t testing.TB, args ...string) *testkit.Server { return testkit.StartRedis(t, series, args...) }
}

func TestReshardToRedis(t *testing.T) {
	t.Parallel()
	for series, tool := range map[string][]string{"7.0": ourCLI(t), "8.8": theirCLI(t)} {
		c := create(t, 2, sigrun, redisOf(series))
		from, to := c.nodes[0], c.nodes[1]
		from.do("RPUSH {06S}list a b") // in slot 0
		from.do("XADD {06S}stream 1 f v")
		const reshard = "--cluster reshard @0 --cluster-from $0 --cluster-to $1 --cluster-slots 1 --cluster-yes"
		got := operate(t, from, to).run(tool, reshard)
		if n := to.do("CLUSTER COUNTKEYSINSLOT 0").Int(); n != 2 {
			t.Fatalf("Redis %s has %d keys after:\n%s", series, n, got)
		}
		to.expect(":2", "LLEN", "{06S}list")
	}
}

func TestAtomicMigrationOfAValueAboveTheLimits(t *testing.T) {
	t.Parallel()
	limited := func(t testing.TB, args ...string) *testkit.Server {
		return sigrun(t, append(args, "--proto-max-bulk-len", "1mb", "--client-query-buffer-limit", "1mb")...)
	}
	c := create(t, 2, limited, limited)
	from, to := c.nodes[0], c.nodes[1]
	from.do("CMS.INITBYDIM {b}counts 400000 2") // 3 MB
	from.do("CMS.INCRBY {b}counts a 1")
	want := from.do("DEBUG DIGEST").Text
	from.startExport(to)
	from.awaitJob("success", "")
	to.await("DEBUG DIGEST", want)
}

func TestAddRedisNode(t *testing.T) {
	t.Parallel()
	member := create(t, 1, sigrun).nodes[0]
	member.client.MustDo("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)")
	added := start(t, redisOf("7.0"))
	operate(t, member, added).expect("--cluster add-node @1 @0", 0)
	added.await("FUNCTION LIST", "lib")
}
