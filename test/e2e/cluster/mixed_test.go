package cluster

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// writer increments a key in each shard, follows MOVED, and accepts no other surprise.
type writer struct {
	t      *testing.T
	rounds atomic.Int64
}

func (c *cluster) startWriter() (w *writer, stop func()) {
	w = &writer{t: c.t}
	var stopped atomic.Bool
	done, first := make(chan struct{}), c.Nodes[0]
	clients := []*testkit.Client{first.Dial(), first.Dial(), first.Dial()}
	go func() {
		defer close(done)
		for ; !stopped.Load() && !c.t.Failed(); w.rounds.Add(1) {
			for i, key := range harness.ShardKeys {
				if err := w.increment(&clients[i], key); err != nil {
					c.t.Errorf("INCR %s: %v", key, err)
				}
			}
			time.Sleep(5 * time.Millisecond)
		}
	}()
	return w, func() {
		stopped.Store(true)
		<-done
	}
}

func (w *writer) increment(client **testkit.Client, key string) error {
	for !w.t.Failed() {
		reply, err := (*client).TryDo("INCR", key)
		want := w.rounds.Load() + 1
		if err != nil || reply.Int() == want {
			return err
		}
		if !strings.HasPrefix(reply.Text, "MOVED ") {
			return fmt.Errorf("got %s, want %d", reply, want)
		}
		conn, err := net.Dial("tcp", strings.Fields(reply.Text)[2])
		if err != nil {
			return err
		}
		(*client).Close()
		*client = testkit.NewClient(w.t, conn)
	}
	return nil
}

// awaitRound returns once the writer has been to all present primaries.
func (w *writer) awaitRound() {
	from := w.rounds.Load()
	harness.Await(w.t, "a round of writes", func() bool { return w.rounds.Load() > from+1 || w.t.Failed() })
}

// TestReplaceAllNodesAndBack follows the recipe of docs/operating/migration.md under writes.
func TestReplaceAllNodesAndBack(t *testing.T) {
	t.Parallel()
	c := create(t, 3, slices.Repeat([]harness.Kind{valkey}, 6)...)
	w, stop := c.startWriter()
	defer stop()
	for _, k := range []harness.Kind{sigrun, sigrun, valkey, valkey} {
		w.awaitRound()
		for i := 3; i < 6; i++ {
			c.Nodes[i].Shutdown("SAVE")
			c.Replace(i, k)
		}
		c.Settle()
		c.failOverAll()
	}
	w.awaitRound()
}

func TestInteropCluster(t *testing.T) {
	t.Parallel()
	t.Run("Sigrun with "+peer.Name, checkClusterWithPeer)
}

func checkClusterWithPeer(t *testing.T) {
	c := create(t, 3, peer, sigrun, sigrun, sigrun, peer, peer)
	c.checkDescriptions()
	c.checkMessages()
	c.checkOpenSlots()
	c.checkShutdownFailover(0, peer)
	c.checkShutdownFailover(1, sigrun)
	c.checkCrashes()
}

var changing = regexp.MustCompile(`myself,| \d+ \d+ |offset\r\n:\d+`)

// checkDescriptions compares what a node of each kind says about the same cluster.
func (c *cluster) checkDescriptions() {
	theirs, ours := c.Nodes[0], c.Nodes[1]
	for _, n := range c.Nodes[3:5] {
		n.Run(`CONFIG SET cluster-announce-hostname host cluster-announce-human-nodename name availability-zone zone
			cluster-announce-client-ipv6 ::1 cluster-announce-client-ipv4 127.0.0.1
			cluster-announce-client-tls-port 9`)
	}
	same := func(what string, describe func(n *harness.Node) []string) {
		var got, want []string
		defer func() {
			if !slices.Equal(got, want) {
				c.t.Logf("got\n%q\nwant\n%q", got, want)
			}
		}()
		harness.Await(c.t, "the same "+what, func() bool {
			got, want = describe(ours), describe(theirs)
			return slices.Equal(got, want) && strings.Count(strings.Join(got, ""), "availability-zone") == 2
		})
	}
	unordered := func(text []byte) []string {
		return slices.Sorted(strings.Lines(changing.ReplaceAllString(string(text), "")))
	}
	for i, endpoint := range []string{"hostname", "unknown-endpoint", "ip"} {
		for _, n := range []*harness.Node{theirs, ours} {
			n.Client().Hello(2 + i%2)
			n.Run("CONFIG SET cluster-preferred-endpoint-type %s", endpoint)
		}
		same("SLOTS", func(n *harness.Node) []string { return []string{string(n.Run("CLUSTER SLOTS").Raw)} })
		same("SHARDS", func(n *harness.Node) []string { return unordered(n.Run("CLUSTER SHARDS").Raw) })
	}
	same("nodes.conf", func(n *harness.Node) []string {
		n.Run("CLUSTER SAVECONFIG")
		text, err := os.ReadFile(filepath.Join(n.Process.Dir, "nodes.conf"))
		testkit.NoError(c.t, err)
		return unordered(text)
	})
}

// checkMessages publishes on each node. A duplicate would arrive in place of the next message.
func (c *cluster) checkMessages() {
	for prefix, nodes := range map[string][]*harness.Node{"": c.Nodes, "S": {c.Nodes[0], c.Nodes[c.Shards]}} {
		var listeners []*testkit.Client
		for i, n := range nodes {
			listeners = append(listeners, n.Dial())
			listeners[i].MustDo(prefix+"SUBSCRIBE", harness.ShardKeys[0])
		}
		for i, n := range nodes {
			message := strings.Repeat(n.ID, 1+i%2*5000)
			n.Run("%sPUBLISH %s %s", prefix, harness.ShardKeys[0], message)
			for _, l := range listeners {
				if got, err := l.Receive(); err != nil || got.Elems[2].Text != message {
					c.t.Fatalf("%sPUBLISH on node %d: got %.100s, error %v, want %.100s", prefix, i, got, err, message)
				}
			}
		}
	}
}

// checkOpenSlots moves an empty slot. Replicas of the other kind must know of it, even new ones.
func (c *cluster) checkOpenSlots() {
	source, target := c.Nodes[0], c.Nodes[1]
	target.Run("CLUSTER SETSLOT 0 IMPORTING %s TIMEOUT 0", source.ID)
	source.Run("CLUSTER SETSLOT 0 MIGRATING %s TIMEOUT 0", target.ID)
	for shard, open := range []string{"[0->-" + target.ID, "[0-<-" + source.ID} {
		replica := c.Replica(shard)
		if table := replica.Run("CLUSTER NODES").Text; !strings.Contains(table, open) {
			c.t.Errorf("SETSLOT has returned before the replica knew of it:\n%s", table)
		}
		replica.Run("CLUSTER REPLICATE NO ONE")
		replica.Run("CLUSTER REPLICATE %s", c.Nodes[shard].ID)
		replica.AwaitReply("CLUSTER NODES", open)
		c.AwaitOnline(replica)
	}
	target.Run("CLUSTER SETSLOT 0 NODE %s TIMEOUT 0", target.ID)
	source.Run("CLUSTER SETSLOT 0 NODE %s TIMEOUT 0", target.ID)
	c.Settle()
}

func (c *cluster) checkShutdownFailover(shard int, k harness.Kind) {
	c.write(shard, "before-shutdown")
	c.Nodes[shard].Shutdown("FAILOVER")
	c.AwaitPromotion(shard)
	c.Nodes[shard].AwaitReply("GET "+harness.ShardKeys[shard], "before-shutdown")
	if !strings.Contains(c.Replica(shard).Process.Log(), "Perform auto failover") {
		c.t.Error("the replica was not asked to take over")
	}
	c.Nodes[shard].Process.WaitLog("Forced failover primary request accepted (primary request from 'id=")
	c.Replace(shard+c.Shards, k)
	c.Settle()
}

// checkCrashes kills the primaries of the first two shards, one after the other.
func (c *cluster) checkCrashes() {
	c.write(0, "before-crash")
	c.write(1, "before-crash")
	for _, n := range c.Nodes {
		n.Run("CONFIG SET cluster-replica-no-failover yes cluster-replica-validity-factor 0")
	}
	for _, n := range c.Nodes {
		n.Run("CONFIG SET cluster-node-timeout 1000")
	}
	for shard := range 2 {
		c.Nodes[shard].Kill()
		c.Replica(shard).Run("CONFIG SET cluster-replica-no-failover no")
		c.AwaitPromotion(shard)
		c.Nodes[shard].AwaitReply("GET "+harness.ShardKeys[shard], "before-crash")
	}
}

func TestTLS(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	secure, authority := withTLS(t)
	c := create(t, 1, secure(), secure())
	c.checkMessages()
	c.failOverAll()

	conn, err := tls.Dial("tcp", "127.0.0.1:"+c.Nodes[0].BusPort, authority.Client(nil))
	if err == nil {
		_, err = testkit.NewClient(t, conn).Receive()
	}
	if err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a node without a certificate gets %v, want a certificate error", err)
	}
}

func TestEmptyPrimaryIsReplaced(t *testing.T) {
	exhaustive(t)
	c := create(t, 3, valkey, sigrun, sigrun, sigrun, valkey, sigrun)
	for shard, n := range c.Nodes[:3] {
		c.write(shard, "precious")
		n.Kill()
		n.Restart()
		c.AwaitPromotion(shard)
		c.Settle()
		c.Nodes[shard].AwaitReply("GET "+harness.ShardKeys[shard], "precious")
	}
}

// TestReplaceRedis follows the steps of docs/operating/migration.md under writes.
func TestReplaceRedis(t *testing.T) {
	exhaustive(t)
	c := create(t, 3, slices.Repeat([]harness.Kind{harness.Redis88}, 6)...)
	w, stop := c.startWriter()
	defer stop()
	for range 2 {
		w.awaitRound()
		for i := 3; i < 6; i++ {
			c.Nodes[i].Shutdown("SAVE")
			c.Replace(i, sigrun)
		}
		c.Settle()
		c.failOverAll()
	}
	w.awaitRound()
}

// TestReplicasFollowAMigrationOfRedis: the target passes on the keys that it gets, and the source sends TRIMSLOTS.
func TestReplicasFollowAMigrationOfRedis(t *testing.T) {
	exhaustive(t)
	c := create(t, 2, harness.Redis88, harness.Redis88, sigrun, sigrun)
	source, target := c.Nodes[0], c.Nodes[1]
	for _, line := range []string{"SET b v EX 9000", "HSET {b}h f v", "ARINSERT {b}a v", "XADD {b}s IDMP p 1 * f v"} {
		source.Run("%s", line)
	}
	want, syncs := source.Digest(), target.Number("sync_full")
	c.Replica(0).AwaitOffsetOf(source)

	target.Run("CLUSTER MIGRATION IMPORT 3300 3300")
	c.Replica(0).AwaitReply("DBSIZE", ":0")
	c.Replica(1).Await("the keys", func() bool { return c.Replica(1).Digest() == want })
	c.Replica(1).ExpectNumber("unexpected_error_replies", 0)
	target.ExpectNumber("sync_full", syncs)
}

func TestWithRedis(t *testing.T) {
	exhaustive(t)
	for _, redis := range []harness.Kind{harness.Redis70, harness.Redis82} {
		redis = redis.With("cluster-node-timeout 5000")
		c := create(t, 3, redis, redis, sigrun, sigrun, sigrun, redis)
		w, stop := c.startWriter()
		c.checkMessages()
		c.failOverAll()
		w.awaitRound()
		stop()
	}
}
