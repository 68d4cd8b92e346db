package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// A service in Kubernetes is a load balancer in front of all shards, so two connections may lead to different ones.

func TestArchiverBehindALoadBalancer(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for first, name := range []string{"home first", "home second"} {
		t.Run(name, func(test *testing.T) {
			t := newTool(test)
			s := startCoordinator(t)
			s.Add(1)
			balancer := harness.NewBalancer(t, s.Leader(first).Addr, s.Leader(1-first).Addr, s.Leader(first).Addr)
			archiver := t.follow(balancer.Addr)
			archiver.Await("and all slots", 1)

			// Each shard now has to take a base of its own.
			testkit.NoError(t, os.RemoveAll(filepath.Join(t.store, t.list("complete")[0])))
			archiver.Await("of shard 1 of main to", 1)
			archiver.Await("of shard 2 of main to", 1)
			for i, key := range []string{"b", "a"} {
				s.Leader(i).Run("SET %s new", key)
				t.awaitArchived(key)
			}
			output := archiver.stop()
			if strings.Contains(output, "does not belong to the stream") {
				t.Errorf("the archiver has taken a snapshot of the wrong shard:\n%s", output)
			}

			t.restore("--target", balancer.Addr, "--replace").endsWith("Restored 502 keys")
		})
	}
}

func TestToolsBehindALoadBalancer(test *testing.T) {
	t := newTool(test)
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	twin := harness.Sigrun.Start(t)
	keys := []string{"{b}first", "{a}second"}
	for i, key := range keys {
		c.Nodes[i].Run("SET %s v", key)
		twin.Run("SET %s v", key)
	}
	expectEachKeyOnce := func(what, text string) {
		for _, key := range keys {
			if count := strings.Count(text, key); count != 1 {
				t.Errorf("%s has %s %d times, want once", what, key, count)
			}
		}
	}
	first, second := c.Nodes[0].Addr, c.Nodes[1].Addr
	for _, order := range [][]string{{first, second}, {first, first, second}} {
		balancer := func() *harness.Proxy { return harness.NewBalancer(t, order...) }
		expectEachKeyOnce("the scan", t.run("cli", "-p", balancer().Port, "-c", "--scan").ends(0, "Covered"))

		dir := t.TempDir()
		t.run("cli", "--cluster", "backup", balancer().Addr, dir).ends(0, "Covered")
		expectEachKeyOnce("the backup", t.contentOf(dir))

		dir = t.TempDir()
		t.run("cli", "-p", balancer().Port, "--all", "--export", filepath.Join(dir, "keys")).ends(0, "Covered")
		expectEachKeyOnce("the export", t.contentOf(dir))

		t.run("migrate", "verify", balancer().Addr, twin.Addr).ends(0, "No differences")
	}

	// The balancer must not stand in for a node that is out of reach at its own address.
	closedPort := harness.FreePort(t)
	c.Nodes[0].Run("CONFIG SET cluster-announce-port %s", closedPort)
	c.Nodes[0].AwaitReply("CLUSTER NODES", ":"+closedPort+"@")
	balancer := harness.NewBalancer(t, first, first, second)
	t.run("cli", "-p", balancer.Port, "-c", "--scan").ends(1, "cannot reach the owner")
}

// contentOf returns the files of a directory, one after the other.
func (t *tool) contentOf(dir string) string {
	files, err := os.ReadDir(dir)
	testkit.NoError(t, err)
	var all strings.Builder
	for _, file := range files {
		content, err := os.ReadFile(filepath.Join(dir, file.Name()))
		testkit.NoError(t, err)
		all.Write(content)
	}
	return all.String()
}
