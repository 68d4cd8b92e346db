package backup

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// gate is a proxy that holds back a command until it is opened.
type gate struct {
	*harness.Proxy
	await, open func()
}

// newGate holds the last of the commands, once the others have passed in their order.
func newGate(t *tool, addr string, commands ...string) gate {
	var reached atomic.Bool
	var passed atomic.Int64
	last := int64(len(commands) - 1)
	opened := make(chan struct{})
	g := gate{
		await: func() { harness.Await(t, commands[last], reached.Load) },
		open:  sync.OnceFunc(func() { close(opened) }),
	}
	g.Proxy = harness.NewFilteringProxy(t, addr, harness.Filters{Requests: func(data []byte) []byte {
		switch next := passed.Load(); {
		case !bytes.Contains(data, []byte(commands[next])):
		case next < last:
			passed.Store(next + 1)
		default:
			reached.Store(true)
			<-opened
		}
		return data
	}})
	t.Cleanup(g.open)
	return g
}

// halfCut starts a backup of two shards, and returns when the first has cut. The second cuts when the gate opens.
func halfCut(t *tool, c *harness.Cluster, args ...string) (*process, gate) {
	first, second := c.Nodes[0], c.Nodes[1]
	g := newGate(t, second.Addr, "PSYNC")
	second.Run("CONFIG SET cluster-announce-port %s", g.Port)
	first.AwaitReply("CLUSTER NODES", ":"+g.Port+"@")
	cuts := first.Number("sync_full")
	p := t.backup(first.Addr, args...)
	g.await()
	first.Await("the cut", func() bool { return first.Number("sync_full") > cuts })
	return p, g
}

func TestClusterIsCutAtOneInstant(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey, harness.Redis70} {
		t.Run(kind.Name, func(test *testing.T) {
			t := newTool(test)
			kind := kind.With("repl-diskless-sync-delay 600")
			c := harness.StartCluster(t, 2, kind, kind)
			first, second := c.Nodes[0], c.Nodes[1]

			// A write between the two cuts has to wait.
			p, g := halfCut(t, c)
			second.Dial().Send("SET", "a", "waits")
			second.AwaitField("blocked_clients", "1")
			g.open()
			p.ends(0, "Backed up 0 keys")
			second.AwaitReply("GET a", "waits")

			// If somebody ends the pause, the backup must not have the later write without the earlier one.
			p, g = halfCut(t, c)
			first.Run("CLIENT UNPAUSE")
			second.Run("CLIENT UNPAUSE")
			first.Run("SET b earlier")
			second.Run("SET a later")
			g.open()
			p.ends(0, "Backed up 2 keys")
		})
	}
}

func TestPauseAlwaysEnds(test *testing.T) {
	t := newTool(test)
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	write := func() {
		c.Nodes[0].Run("SET b 1")
		c.Nodes[1].Run("SET a 1")
	}
	p, _ := halfCut(t, c)
	p.Signal(os.Interrupt)
	p.ends(1, "interrupt")
	write()

	t.backup(c.Nodes[0].Addr, "--max-pause", "100ms").ends(1, "within the pause") // the gate is still shut
	write()

	p, _ = halfCut(t, c, "--max-pause", "50s")
	p.Signal(os.Kill)
	p.ends(-1, "")
	for _, n := range c.Nodes {
		if left := n.Number("paused_timeout_milliseconds"); left <= 0 || left > 50_000 {
			t.Errorf("the pause lasts another %d ms, want 1 to 50000", left)
		}
	}
	t.run("backup", "list", t.store).ends(1, "no backup")
}

func TestMovingSlot(test *testing.T) {
	t := newTool(test)
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	to, from := c.Nodes[0], c.Nodes[1]
	slot := hashslot.Slot([]byte("a"))
	from.Run("MSET {a}1 1 {a}2 2")
	to.Run("CLUSTER SETSLOT %d IMPORTING %s", slot, from.ID)
	from.Run("CLUSTER SETSLOT %d MIGRATING %s", slot, to.ID)
	from.Run("MIGRATE %s {a}1 0 60000 COPY", to.HostPort())

	p := t.backup(from.Addr)
	p.Await(fmt.Sprintf("is moving slot %d", slot), 1)
	from.Run("MIGRATE %s {a}1 0 60000 REPLACE", to.HostPort())
	from.Run("MIGRATE %s {a}2 0 60000", to.HostPort())
	to.Run("CLUSTER SETSLOT %d NODE %s", slot, to.ID)
	from.Run("CLUSTER SETSLOT %d NODE %s", slot, to.ID)
	p.ends(0, "Backed up 2 keys")
	t.restored().Expect(":2", "DBSIZE")
}

func TestClusterRoundTrip(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	single := fill(harness.Sigrun.Start(t), classicData, sigrunData, []string{"DEBUG POPULATE 1000"})
	t.backup(single.Addr, "--name", "main").ends(0, "")
	three := harness.StartCluster(t, 3, harness.Sigrun, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	t.restore("--target", three.Replica(0).Addr).ends(0, "")
	t.backup(three.Replica(0).Addr, "--name", "main", "--accept-loss").ends(0, "of 3 shards")

	dir := t.TempDir()
	t.restore("--dir", dir, "--shard", "4").ends(1, "has no shard 4")
	t.restore("--dir", dir).ends(0, "CLUSTER MEET")
	t.restore("--dir", filepath.Join(dir, "shard-2"), "--shard", "2", "--replace").ends(0, "")
	fromFiles := &harness.Cluster{Shards: 3}
	for i := range 3 {
		n := harness.StartClusterNode(t, harness.Sigrun, "appendonly yes", "dir "+dir+"/shard-"+strconv.Itoa(i+1))
		fromFiles.Nodes = append(fromFiles.Nodes, n)
		if i > 0 {
			fromFiles.Nodes[0].Do("CLUSTER", "MEET", n.Host, n.Port, n.BusPort)
		}
	}
	two := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	fromFiles.Agree()
	t.backup(fromFiles.Nodes[0].Addr, "--name", "main", "--accept-loss").ends(0, "of 3 shards")

	t.restore("--target", two.Nodes[0].Addr).ends(0, "")
	t.restore("--target", two.Nodes[0].Addr, "--replace").ends(0, "")
	two.Nodes[0].AwaitReply("FT.SEARCH shelf hello", "{a}hash")
	t.backup(two.Nodes[1].Addr, "--name", "main", "--accept-loss").ends(0, "of 2 shards")
	t.wantEqual(single, t.restored())
}

func TestLastBackupOfAnEmptiedShardStays(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	first, second := c.Primaries()[0], c.Primaries()[1]
	first.Run("MSET {b}1 v {b}2 v")
	second.Run("SET a v")
	t.backup(first.Addr).ends(0, "3 keys")
	second.Run("FLUSHALL")
	t.backup(first.Addr, "--keep", "1").ends(0, "may have lost data")
	t.wantListed("complete", 2)
}
