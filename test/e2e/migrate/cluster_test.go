package migrate

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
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
		contains(t, m.output.String(), "method: failover", " set\n", "The checks passed")
	}
	between(t, primary, replica).fails(t, "Only --check and verify are supported")
	into := between(t, sigrun(t), primary)
	into.CheckOnly = true
	into.fails(t, "The target is part of a cluster. The target must be a standalone server")

	write(t, primary, harness.ShardKeys[0])
	for _, m := range []*migration{between(t, primary, replica), between(t, replica, primary)} {
		m.Pause = true
		testkit.NoError(t, migrate.Verify(t.Context(), m.Options))
	}
	err := migrate.Verify(t.Context(), between(t, primary, c.Replica(1)).Options)
	contains(t, fmt.Sprint(err), "no slot in common")
}

func TestClusterNodeBesideAStandaloneServer(t *testing.T) {
	t.Parallel()
	c, single := startCluster(t), sigrun(t)
	for i := range 100 {
		single.Run("SADD set:%d m", i)
	}
	node := c.Replica(0)
	testkit.NoError(t, migrate.Verify(t.Context(), between(t, node, single).Options))

	m := between(t, single, node)
	if err := migrate.Verify(t.Context(), m.Options); !errors.Is(err, migrate.ErrIncomplete) {
		t.Errorf("half of the slots were left out, and the result is %v", err)
	}
	contains(t, m.output.String(), `--accept "slots"`)

	for i := range 100 {
		single.Run("SADD set:%d other", i)
	}
	m = between(t, node, single)
	if err := migrate.Verify(t.Context(), m.Options); !errors.Is(err, migrate.ErrDifferent) {
		t.Errorf("all keys differ, and the result is %v", err)
	}
	contains(t, m.output.String(), fmt.Sprintf("0 keys equal, %d different", node.Run("DBSIZE").Int()))
}

func TestChecksUnderSentinel(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	from, to := sigrun(t, "redis-version 8.12.0"), sigrun(t)
	from.Dial().MustDo("SUBSCRIBE", "__sentinel__:hello")
	m := between(t, from, to)
	m.CheckOnly = true
	m.succeeds(t)
	contains(t, m.output.String(), "method: failover", "set redis-version 8.8.0")
}
