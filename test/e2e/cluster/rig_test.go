package cluster

import (
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMain(m *testing.M) {
	harness.SetParallelism(6) // each cluster waits two seconds before it serves
	os.Exit(m.Run())
}

var (
	sigrun = harness.Sigrun
	valkey = harness.Valkey
	peer   = harness.Valkey.OrSigrun()
)

// withDatabases returns k with 16 databases in place of the one that a cluster has by default.
func withDatabases(k harness.Kind) harness.Kind { return k.With("cluster-databases 16") }

// cluster adds the checks of this package to a cluster.
type cluster struct {
	*harness.Cluster
	t *testing.T
}

func create(t *testing.T, shards int, kinds ...harness.Kind) *cluster {
	t.Helper()
	return &cluster{harness.StartCluster(t, shards, kinds...), t}
}

func (c *cluster) failOverAll() {
	c.t.Helper()
	for shard := range c.Shards {
		c.FailOver(shard)
	}
}

// write sets the key of a shard, and waits for its replica.
func (c *cluster) write(shard int, value string) {
	c.Nodes[shard].Do("SET", harness.ShardKeys[shard], value)
	c.Nodes[shard].Do("WAIT", "1", "0")
}

// withTLS returns a kind of node that talks to the others through TLS. Each call of secure reserves a port for one.
func withTLS(t *testing.T) (secure func() harness.Kind, authority *testkit.Authority) {
	files := harness.NewTLSFiles(t)
	k := sigrun.With("tls-cluster yes", "tls-replication yes", "tls-auth-clients no").With(files.Settings()...)
	return func() harness.Kind { return k.With("tls-port " + harness.FreePort(t)) }, files.Authority
}

// exhaustive begins a parallel test that only `make test-exhaustive` runs.
func exhaustive(t *testing.T) {
	testkit.OnlyIfExhaustive(t, "it depends on the machine's speed")
	t.Parallel()
}

// expect checks that the wire form of a reply contains text.
func expect(t *testing.T, r testkit.Reply, text string) {
	t.Helper()
	if !strings.Contains(string(r.Raw), text) {
		t.Errorf("got %q, want %q in it", r.Raw, text)
	}
}

// pipeline sends command lines in one write, and returns their replies.
func pipeline(c *testkit.Client, lines ...string) []testkit.Reply {
	var commands [][]string
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	return c.Pipeline(commands...)
}
