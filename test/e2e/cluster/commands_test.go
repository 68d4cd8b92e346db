package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// refused are commands that change nothing, on a primary or on its replica.
const refused = `cluster meet x 1; cluster meet 127.0.0.1 x; cluster meet 127.0.0.1 0; cluster meet 127.0.0.1 60000; cluster meet ::1 1 x;
	cluster meet ::1 70000 x; cluster meet ::1 1 0; cluster meet ::1 1 2 3; cluster forget x; cluster forget $0; cluster replicate x;
	cluster replicate $2; cluster replicate no two; cluster replicate no one x; cluster replicate $0; cluster replicas x; cluster replicas $2;
	cluster count-failure-reports $1; cluster count-failure-reports x; cluster reset x; cluster reset hard soft; cluster failover x;
	cluster failover force replicaid $2; cluster set-config-epoch x; cluster set-config-epoch -1; cluster set-config-epoch 5;
	cluster addslots 1; cluster addslots 1 x; cluster addslots 16384; cluster delslots 1 1; cluster addslotsrange 1 2 3;
	cluster addslotsrange 2 1; cluster addslotsrange 1 2 x 4; cluster delslotsrange 1 5 5 6; cluster setslot x stable; cluster setslot 1 x;
	cluster setslot 1 node; cluster setslot 1 node x; cluster setslot 1 node $2; cluster setslot 1 migrating x; cluster setslot 1 migrating $0;
	cluster setslot 1 migrating $2; cluster setslot 9000 migrating $1; cluster setslot 1 importing $1; cluster setslot 9000 importing $0;
	cluster setslot 9000 importing x; cluster setslot 1 stable timeout; cluster setslot 1 stable timeout x; cluster setslot 1 stable timeout -1;
	cluster setslot 1 stable x timeout 0; cluster setslot 3300 node $1; cluster flushslots; cluster saveconfig; debug clusterlink kill to x;
	debug clusterlink x to $1; debug drop-cluster-packet-filter x; replconf set-cluster-node-id x;
	replconf set-cluster-node-id $1; replicaof no one; failover`

const onPrimary = `cluster failover; cluster reset; cluster replicate $1; cluster replicate no one; shutdown safe now; debug clusterlink kill all $0;
	cluster bumpepoch; cluster bumpepoch; multi; cluster delslotsrange 1 2; cluster delslots 1; cluster addslots 1 1; cluster addslots 1 2; exec;
	cluster forget $1; cluster forget $1`

const onReplica = `cluster reset; dbsize; cluster slots; cluster links; cluster reset hard; cluster set-config-epoch 3; cluster set-config-epoch 4`

func TestReplies(t *testing.T) {
	t.Parallel()
	peer, ours := create(t, 2, valkey, valkey, valkey), create(t, 2, sigrun, sigrun, sigrun)
	peer.write(0, "x")
	ours.write(0, "x")
	compare := func(node, proto int, script string) {
		peer.nodes[node].client.Hello(proto)
		ours.nodes[node].client.Hello(proto)
		for line := range strings.SplitSeq(script, ";") {
			ask := func(c *cluster) string {
				words := strings.Fields(os.Expand(line, func(i string) string { return c.nodes[i[0]-'0'].id }))
				return string(c.nodes[node].client.Do(words...).Raw)
			}
			if got, want := ask(ours), ask(peer); got != want {
				t.Errorf("node %d, %s: got %q, want %q", node, strings.TrimSpace(line), got, want)
			}
		}
	}
	for proto := 2; proto <= 3; proto++ {
		compare(0, proto, refused)
		compare(2, proto, refused)
	}
	compare(0, 2, onPrimary)
	for _, c := range []*cluster{peer, ours} { // or they would meet the replica again
		c.nodes[0].Kill9()
		c.nodes[1].Kill9()
	}
	compare(2, 2, onReplica)
}

func TestConfigFileTrouble(t *testing.T) {
	t.Parallel()
	n := start(t, sigrun, "--cluster-config-save-behavior", "best-effort")
	path := filepath.Join(n.Dir, "nodes.conf")
	refusesToStart := func(want string) {
		out, err := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), "server", "--dir", n.Dir, "--cluster-enabled", "yes",
			"--bind", "127.0.0.1", "--port", strconv.Itoa(testkit.FreePort(t)), "--cluster-port", n.bus).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("want %q, got %v:\n%s", want, err, out)
		}
	}
	refusesToStart("already used by a different Cluster node")

	testkit.NoError(t, os.Remove(path))
	testkit.NoError(t, os.Mkdir(path, 0o755)) // no file can replace it
	n.do("CLUSTER ADDSLOTS 1")
	n.WaitLog("Could not save the cluster config file")
	n.await("CLUSTER SAVECONFIG", "-ERR error saving")
	n.client.Send("CONFIG", "SET", "cluster-config-save-behavior", "sync")
	if code := n.WaitExit(testkit.DefaultTimeout); code != 1 {
		t.Errorf("the exit code is %d", code)
	}

	testkit.NoError(t, os.Remove(path))
	testkit.NoError(t, os.WriteFile(path, []byte("torn"), 0o644))
	refusesToStart("line 1: too few fields")
}

// Directories stand in the way of the lock and of the files that a save begins with.
func TestStartWithoutNewFiles(t *testing.T) {
	t.Parallel()
	n := start(t, sigrun)
	n.do("CLUSTER ADDSLOTSRANGE 0 16383")
	n.Stop()
	names := []string{"nodes.conf.lock"}
	for i := range 1000 {
		names = append(names, "temp-nodes.conf."+strconv.Itoa(i))
	}
	for _, name := range names {
		testkit.NoError(t, os.MkdirAll(filepath.Join(n.Dir, name, "kept"), 0o755))
	}
	n.Restart()
	n.client = n.Dial(t)
	n.await("SET k v", "+OK")
	expect(t, n.client.Do("CLUSTER", "SAVECONFIG"), "-ERR error saving")
}

func TestReplayCostsNoSlot(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun, "--cluster-slot-stats-enabled", "yes")
	c := create(t, 1, k, k)
	c.write(0, "x")
	for _, n := range c.nodes {
		n.await("CLUSTER SLOT-STATS SLOTSRANGE 0 0", "cpu-usec\r\n:0\r")
	}
}

func TestMemoryOfAnImport(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun)
	c := create(t, 2, k, k)
	to, source := c.nodes[1], c.nodes[1].Dial(t)
	source.MustDo("CLUSTER", "SYNCSLOTS", "ESTABLISH", "SOURCE", c.nodes[0].id, "NAME", to.id, "SLOTSRANGE", "0", "0")
	testkit.Eventually(t, "the memory of the connection", func() bool {
		bytes, _ := to.do("MEMORY STATS").Get("cluster.slot_import")
		return bytes.Int() > 0
	})
}

func TestBusClosesOnGarbage(t *testing.T) {
	t.Parallel()
	n := start(t, sigrun)
	stranger := testkit.Dial(t, "127.0.0.1:"+n.bus)
	stranger.Send("ECHO", "this is not the clients' port")
	if got := stranger.ReadAll(); len(got) > 0 {
		t.Errorf("the bus has answered %q", got)
	}
	n.await("CLUSTER INFO", "cluster_known_nodes:1\r\n")
}
