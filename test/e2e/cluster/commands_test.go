package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// refused are commands that change nothing, on a primary or on its replica.
const refused = `cluster meet x 1; cluster meet 127.0.0.1 x; cluster meet 127.0.0.1 0; cluster meet 127.0.0.1 60000;
	cluster meet ::1 1 x; cluster meet ::1 70000 x; cluster meet ::1 1 0; cluster meet ::1 1 2 3;
	cluster forget x; cluster forget $0;
	cluster replicate x; cluster replicate $2; cluster replicate no two; cluster replicate no one x;
	cluster replicate $0; cluster replicas x; cluster replicas $2;
	cluster count-failure-reports $1; cluster count-failure-reports x;
	cluster reset x; cluster reset hard soft; cluster failover x; cluster failover force replicaid $2;
	cluster set-config-epoch x; cluster set-config-epoch -1; cluster set-config-epoch 5;
	cluster addslots 1; cluster addslots 1 x; cluster addslots 16384; cluster delslots 1 1;
	cluster addslotsrange 1 2 3; cluster addslotsrange 2 1; cluster addslotsrange 1 2 x 4;
	cluster delslotsrange 1 5 5 6;
	cluster setslot x stable; cluster setslot 1 x;
	cluster setslot 1 node; cluster setslot 1 node x; cluster setslot 1 node $2;
	cluster setslot 1 migrating x; cluster setslot 1 migrating $0; cluster setslot 1 migrating $2;
	cluster setslot 9000 migrating $1;
	cluster setslot 1 importing $1; cluster setslot 9000 importing $0; cluster setslot 9000 importing x;
	cluster setslot 1 stable timeout; cluster setslot 1 stable timeout x; cluster setslot 1 stable timeout -1;
	cluster setslot 1 stable x timeout 0; cluster setslot 3300 node $1;
	cluster flushslots; cluster saveconfig;
	debug clusterlink kill to x; debug clusterlink x to $1; debug drop-cluster-packet-filter x;
	replconf set-cluster-node-id x; replconf set-cluster-node-id $1; replicaof no one; failover`

const onPrimary = `cluster failover; cluster reset; cluster replicate $1; cluster replicate no one; shutdown safe now;
	debug clusterlink kill all $0; cluster bumpepoch; cluster bumpepoch;
	multi; cluster delslotsrange 1 2; cluster delslots 1; cluster addslots 1 1; cluster addslots 1 2; exec;
	cluster forget $1; cluster forget $1`

const onReplica = `cluster reset; dbsize; cluster slots; cluster links;
	cluster reset hard; cluster set-config-epoch 3; cluster set-config-epoch 4`

func TestReplies(t *testing.T) {
	t.Parallel()
	harness.LikeValkey(t, "testdata/replies.valkey.txt", func(t *testing.T, k harness.Kind) (lines []string) {
		const primary, replica = 0, 2
		c := create(t, 2, k, k, k)
		c.write(0, "x")
		idOf := func(digit string) string { return c.Nodes[digit[0]-'0'].ID }
		ask := func(node, proto int, script string) {
			c.Nodes[node].Client().Hello(proto)
			for line := range strings.SplitSeq(script, ";") {
				reply := c.Nodes[node].Ask(os.Expand(line, idOf))
				lines = append(lines, fmt.Sprintf("%d: %s -> %q", node, strings.TrimSpace(line), reply.Raw))
			}
		}
		for proto := 2; proto <= 3; proto++ {
			ask(primary, proto, refused)
			ask(replica, proto, refused)
		}
		ask(primary, 2, onPrimary)
		for _, n := range c.Primaries() { // or they would meet the replica again
			n.Kill()
		}
		ask(replica, 2, onReplica)
		return lines
	})
}

func TestConfigFileTrouble(t *testing.T) {
	t.Parallel()
	n := harness.StartClusterNode(t, sigrun, "cluster-config-save-behavior best-effort")
	path := filepath.Join(n.Process.Dir, "nodes.conf")
	refusesToStart := func(want string) {
		args := harness.Options(t, "dir "+testkit.Quote(n.Process.Dir), "bind "+n.Host, "port "+harness.FreePort(t),
			"cluster-enabled yes", "cluster-port "+n.BusPort)
		second := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), append([]string{"server"}, args...)...)
		out, err := second.CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("want %q, got %v:\n%s", want, err, out)
		}
	}
	refusesToStart("already used by a different Cluster node")

	testkit.NoError(t, os.Remove(path))
	testkit.NoError(t, os.Mkdir(path, 0o755)) // no file can replace it
	n.Run("CLUSTER ADDSLOTS 1")
	n.Process.WaitLog("Could not save the cluster config file")
	n.AwaitReply("CLUSTER SAVECONFIG", "-ERR error saving")
	n.Client().Send("CONFIG", "SET", "cluster-config-save-behavior", "sync")
	if code := n.Process.WaitExit(testkit.DefaultTimeout); code != 1 {
		t.Errorf("exit code = %d, want 1", code)
	}

	testkit.NoError(t, os.Remove(path))
	testkit.NoError(t, os.WriteFile(path, []byte("torn"), 0o644))
	refusesToStart("line 1: too few fields")
}

// Directories stand in the way of the lock and of the files that a save begins with.
func TestStartWithoutNewFiles(t *testing.T) {
	t.Parallel()
	n := harness.StartClusterNode(t, sigrun)
	n.Run("CLUSTER ADDSLOTSRANGE 0 16383")
	n.Process.Stop()
	names := []string{"nodes.conf.lock"}
	for i := range 1000 {
		names = append(names, "temp-nodes.conf."+strconv.Itoa(i))
	}
	for _, name := range names {
		testkit.NoError(t, os.MkdirAll(filepath.Join(n.Process.Dir, name, "kept"), 0o755))
	}
	n.Restart()
	n.AwaitReply("SET k v", "+OK")
	expect(t, n.Try("CLUSTER", "SAVECONFIG"), "-ERR error saving")
}

func TestReplayCostsNoSlot(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	k := sigrun.With("cluster-slot-stats-enabled yes")
	c := create(t, 1, k, k)
	c.write(0, "x")
	for _, n := range c.Nodes {
		n.AwaitReply("CLUSTER SLOT-STATS SLOTSRANGE 0 0", "cpu-usec\r\n:0\r")
	}
}

func TestMemoryOfAnImport(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	k := withDatabases(sigrun)
	c := create(t, 2, k, k)
	to := c.Nodes[1]
	c.playSource(0)
	harness.Await(t, "the memory of the connection", func() bool {
		bytes, _ := to.Run("MEMORY STATS").Get("cluster.slot_import")
		return bytes.Int() > 0
	})
}

func TestBusClosesOnGarbage(t *testing.T) {
	t.Parallel()
	n := harness.StartClusterNode(t, sigrun)
	stranger := testkit.Dial(t, "127.0.0.1:"+n.BusPort)
	stranger.Send("ECHO", "this is not the clients' port")
	if got := stranger.ReadAll(); len(got) > 0 {
		t.Errorf("the cluster bus answered %q, want it to close silently", got)
	}
	n.AwaitReply("CLUSTER INFO", "cluster_known_nodes:1\r\n")
}

// A slot has keys in every database.
func TestFlushSlotNeedsAllDatabases(t *testing.T) {
	t.Parallel()
	n := harness.StartClusterNode(t, withDatabases(peer))
	n.Run("ACL SETUSER limited on nopass +@all ~* db=0")
	c := n.Dial()
	c.MustDo("AUTH", "limited", "any")
	expect(t, c.Do("CLUSTER", "FLUSHSLOT", "1"), "NOPERM")
	n.Run("ACL SETUSER limited alldbs")
	c.MustDo("CLUSTER", "FLUSHSLOT", "1")
}
