package migrate

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

// startCluster returns two shards of Redis with a replica of Sigrun each, and keys in many slots.
func startCluster(t *testing.T) *harness.Cluster {
	old := harness.Redis88.OrSigrun()
	c := harness.StartCluster(t, 2, old, old, harness.Sigrun, harness.Sigrun)
	for i := range 100 {
		for _, n := range c.Primaries() {
			n.Ask("SADD set:" + strconv.Itoa(i) + " m") // one of them redirects
		}
	}
	for shard := range c.Shards {
		c.Replica(shard).AwaitOffsetOf(c.Nodes[shard])
	}
	return c
}

func TestClusterNodes(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := startCluster(t)
	primary, replica := c.Nodes[0], c.Replica(0)

	for _, source := range []*harness.Node{primary, replica} {
		m := between(t, source, sigrun(t))
		m.CheckOnly = true
		m.succeeds(t)
		contains(t, m.output.String(), "method: stream", "100 set\n", "passed for all 16384 slots on 2 shards")
	}
	between(t, primary, replica).fails(t, "the same cluster")
	into := between(t, sigrun(t), primary)
	into.CheckOnly = true
	into.fails(t, "The source is empty and the target is not")

	write(t, primary, harness.ShardKeys[0])
	for _, m := range []*migration{between(t, primary, replica), between(t, replica, primary)} {
		m.Pause = true
		m.verifies(t, nil, "only "+replica.Addr+", with 8192 of 16384 slots (0-8191)")
	}
	err := migrate.Verify(t.Context(), between(t, primary, c.Replica(1)).Options)
	contains(t, fmt.Sprint(err), "the same cluster")
}

func TestClusterBesideAStandaloneServer(t *testing.T) {
	t.Parallel()
	c, single := startCluster(t), sigrun(t)
	node := c.Replica(0)
	for _, key := range node.Run("KEYS *").Texts() {
		single.Run("SADD %s m", key)
	}
	rest := fmt.Sprintf(" %d different", c.Nodes[1].Run("DBSIZE").Int())
	contains(t, runMigrate(t, 1, "", "verify", node.Addr, single.Addr), rest, "missing on the target")
	contains(t, runMigrate(t, 1, "", "verify", single.Addr, node.Addr), rest, "only on the target")

	for i := range 100 {
		single.Run("SADD set:%d m", i)
	}
	between(t, node, single).verifies(t, nil, "Compared 100 keys", "Source: all 16384 slots on 2 shards")
	between(t, single, node).verifies(t, nil, "Compared 100 keys", "Target: all 16384 slots on 2 shards")

	// A replica and its primary must not look like a migration that has finished.
	contains(t, runMigrate(t, 2, "", "--yes", node.Addr, c.Nodes[0].Addr), "the same cluster")
}

func TestVerifyClustersWithDifferentLayouts(t *testing.T) {
	t.Parallel()
	k := harness.Sigrun.With("cluster-databases 4")
	from, to := harness.StartCluster(t, 2, k, k), harness.StartCluster(t, 3, k, k, k)
	for _, n := range slices.Concat(from.Nodes, to.Nodes) {
		for i := range 100 {
			n.Run("SELECT %d", i%4)
			n.Ask(fmt.Sprint("SET key:", i, " v")) // only the owner accepts it
		}
	}
	verify := func(status int, options ...string) string {
		t.Helper()
		args := []string{"verify", from.Nodes[0].Addr, to.Nodes[0].Addr}
		return runMigrate(t, status, "", append(args, options...)...)
	}
	contains(t, verify(0), "No differences. Compared 100 keys in all databases. "+
		"Source: all 16384 slots on 2 shards. Target: all 16384 slots on 3 shards.")
	contains(t, verify(0, "--sample", "10"), "only a sample")

	last := to.Nodes[2]
	lost := last.Run("DBSIZE").Int()
	last.Run("FLUSHDB")
	contains(t, verify(1), fmt.Sprintf(" %d different", lost), "db 3")

	from.Nodes[1].Run("ACL SETUSER default resetkeys ~key:1*")
	contains(t, verify(2), "NOPERM")
	last.Run("CLUSTER DELSLOTS 16383")
	contains(t, verify(2), "target: no node of the cluster serves 1 of 16384 slots (16383)")
	from.Nodes[1].Kill()
	contains(t, verify(2), "source: cannot reach the owner of 8192 of 16384 slots")
}

func TestVerifyNoticesASlotThatLeftAndCameBack(t *testing.T) {
	t.Parallel()
	s := harness.StartShards(t, 2, 1)
	s.Add(1)
	s.Do("MSET", "{b}1", "v", "{b}2", "v")
	m := between(t, s.Coordinator(), sigrun(t))
	m.Sample = 1 // for its message, which comes after the layout has been read
	m.onEvent = func(string) {
		for _, group := range []int{1, 0} {
			s.Move("b", group)
			s.AwaitMoves()
		}
	}
	contains(t, fmt.Sprint(migrate.Verify(t.Context(), m.Options)), "source: slots moved")
}

func TestSentinelIsNoEmptyServer(t *testing.T) {
	t.Parallel()
	port := clitest.Fake(t, func(requests [][]string) string {
		if requests[0][0] == "FT._DEFINITIONS" {
			return "-ERR unknown command\r\n"
		}
		return clitest.Bulk("sentinel_masters:1\r\n")
	})
	sentinel := fmt.Sprint("127.0.0.1:", port)
	contains(t, runMigrate(t, 2, "", "verify", sentinel, sigrun(t).Addr), "a Sentinel has no data")
}

func TestChecksSuggestARedisVersion(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	m := between(t, sigrun(t, "redis-version 8.12.0"), sigrun(t))
	m.CheckOnly = true
	m.succeeds(t)
	contains(t, m.output.String(), "Set redis-version 8.8.0")
}
