package cluster

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// counters are keys in the first, second and third of three shards.
var counters = []string{"b", "c", "a"}

// writer increments the counters, follows MOVED, and accepts no other surprise.
type writer struct {
	t      *testing.T
	rounds atomic.Int64
}

func (c *cluster) startWriter() (w *writer, stop func()) {
	w = &writer{t: c.t}
	var stopped atomic.Bool
	done, first := make(chan struct{}), c.nodes[0]
	clients := []*testkit.Client{first.Dial(c.t), first.Dial(c.t), first.Dial(c.t)}
	go func() {
		defer close(done)
		for ; !stopped.Load() && !c.t.Failed(); w.rounds.Add(1) {
			for i, key := range counters {
				if err := w.increment(&clients[i], key); err != nil {
					c.t.Errorf("INCR %s: %v", key, err)
				}
			}
			time.Sleep(5 * time.Millisecond)
		}
	}()
	return w, func() { stopped.Store(true); <-done }
}

func (w *writer) increment(client **testkit.Client, key string) error {
	for !w.t.Failed() {
		reply, err := (*client).TryDo("INCR", key)
		if want := w.rounds.Load() + 1; err != nil || reply.Int() == want {
			return err
		} else if !strings.HasPrefix(reply.Text, "MOVED ") {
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
	testkit.Eventually(w.t, "a round of writes", func() bool { return w.rounds.Load() > from+1 || w.t.Failed() })
}

// TestReplaceAllNodesAndBack follows the recipe of docs/cluster.md under writes.
func TestReplaceAllNodesAndBack(t *testing.T) {
	t.Parallel()
	c := create(t, 3, slices.Repeat([]kind{valkey}, 6)...)
	w, stop := c.startWriter()
	defer stop()
	for _, k := range []kind{sigrun, sigrun, valkey, valkey} {
		w.awaitRound()
		for i := 3; i < 6; i++ {
			c.nodes[i].shutDown("SAVE")
			c.replace(i, k)
		}
		c.settle()
		c.failOverAll()
	}
	w.awaitRound()
}

func TestMixedCluster(t *testing.T) {
	t.Parallel()
	c := create(t, 3, valkey, sigrun, sigrun, sigrun, valkey, valkey)
	c.checkDescriptions()
	c.checkMessages()
	c.checkOpenSlots()
	c.checkShutdownFailover(0, valkey)
	c.checkShutdownFailover(1, sigrun)
	c.checkCrashes()
}

var changing = regexp.MustCompile(`myself,| \d+ \d+ |offset\r\n:\d+`)

// checkDescriptions compares what a node of each kind says about the same cluster.
func (c *cluster) checkDescriptions() {
	peer, ours := c.nodes[0], c.nodes[1]
	for _, n := range c.nodes[3:5] {
		n.do("CONFIG SET cluster-announce-hostname host cluster-announce-human-nodename name availability-zone zone " +
			"cluster-announce-client-ipv6 ::1 cluster-announce-client-ipv4 127.0.0.1 cluster-announce-client-tls-port 9")
	}
	same := func(what string, describe func(n *node) []string) {
		var got, want []string
		defer func() {
			if !slices.Equal(got, want) {
				c.t.Logf("got\n%q\nwant\n%q", got, want)
			}
		}()
		testkit.Eventually(c.t, "the same "+what, func() bool {
			got, want = describe(ours), describe(peer)
			return slices.Equal(got, want) && strings.Count(strings.Join(got, ""), "availability-zone") == 2
		})
	}
	unordered := func(text []byte) []string {
		return slices.Sorted(strings.Lines(changing.ReplaceAllString(string(text), "")))
	}
	for i, endpoint := range []string{"hostname", "unknown-endpoint", "ip"} {
		for _, n := range []*node{peer, ours} {
			n.client.Hello(2 + i%2)
			n.do("CONFIG SET cluster-preferred-endpoint-type %s", endpoint)
		}
		same("SLOTS", func(n *node) []string { return []string{string(n.do("CLUSTER SLOTS").Raw)} })
		same("SHARDS", func(n *node) []string { return unordered(n.do("CLUSTER SHARDS").Raw) })
	}
	same("nodes.conf", func(n *node) []string {
		n.do("CLUSTER SAVECONFIG")
		text, err := os.ReadFile(filepath.Join(n.Dir, "nodes.conf"))
		testkit.NoError(c.t, err)
		return unordered(text)
	})
}

// checkMessages publishes on each node. A duplicate would arrive in place of the next message.
func (c *cluster) checkMessages() {
	for prefix, nodes := range map[string][]*node{"": c.nodes, "S": {c.nodes[0], c.nodes[c.shards]}} {
		var listeners []*testkit.Client
		for i, n := range nodes {
			listeners = append(listeners, n.Dial(c.t))
			listeners[i].MustDo(prefix+"SUBSCRIBE", counters[0])
		}
		for i, n := range nodes {
			message := strings.Repeat(n.id, 1+i%2*5000)
			n.do("%sPUBLISH %s %s", prefix, counters[0], message)
			for _, l := range listeners {
				if got, err := l.Receive(); err != nil || got.Elems[2].Text != message {
					c.t.Fatalf("%sPUBLISH on node %d: got %.100s, %v", prefix, i, got, err)
				}
			}
		}
	}
}

// checkOpenSlots moves an empty slot. Replicas of the other kind must know of it, even new ones.
func (c *cluster) checkOpenSlots() {
	source, target := c.nodes[0], c.nodes[1]
	target.do("CLUSTER SETSLOT 0 IMPORTING %s TIMEOUT 0", source.id)
	source.do("CLUSTER SETSLOT 0 MIGRATING %s TIMEOUT 0", target.id)
	for shard, open := range []string{"[0->-" + target.id, "[0-<-" + source.id} {
		replica := c.nodes[shard+c.shards]
		if table := replica.do("CLUSTER NODES").Text; !strings.Contains(table, open) {
			c.t.Errorf("SETSLOT has returned before the replica knew of it:\n%s", table)
		}
		replica.do("CLUSTER REPLICATE NO ONE")
		replica.do("CLUSTER REPLICATE %s", c.nodes[shard].id)
		replica.await("CLUSTER NODES", open)
		c.awaitOnline(replica)
	}
	target.do("CLUSTER SETSLOT 0 NODE %s TIMEOUT 0", target.id)
	source.do("CLUSTER SETSLOT 0 NODE %s TIMEOUT 0", target.id)
	c.settle()
}

// write sets the counter of a shard, and waits for its replica.
func (c *cluster) write(shard int, value string) {
	c.nodes[shard].do("SET %s %s", counters[shard], value)
	c.nodes[shard].do("WAIT 1 0")
}

func (c *cluster) checkShutdownFailover(shard int, k kind) {
	c.write(shard, "before-shutdown")
	c.nodes[shard].shutDown("FAILOVER")
	c.promoted(shard)
	c.nodes[shard].await("GET "+counters[shard], "before-shutdown")
	if !strings.Contains(c.nodes[shard+c.shards].Log(), "Perform auto failover") {
		c.t.Error("the replica was not asked to take over")
	}
	c.replace(shard+c.shards, k)
	c.settle()
}

// checkCrashes kills the primaries of the first two shards, one after the other.
func (c *cluster) checkCrashes() {
	c.write(0, "before-crash")
	c.write(1, "before-crash")
	for _, n := range c.nodes {
		n.do("CONFIG SET cluster-replica-no-failover yes cluster-replica-validity-factor 0")
	}
	for _, n := range c.nodes {
		n.do("CONFIG SET cluster-node-timeout 1000")
	}
	for shard := range 2 {
		c.nodes[shard].Kill9()
		c.nodes[shard+c.shards].do("CONFIG SET cluster-replica-no-failover no")
		c.promoted(shard)
		c.nodes[shard].await("GET "+counters[shard], "before-crash")
	}
}

// withTLS returns a kind of node that talks to the others through TLS.
func withTLS(t *testing.T) (kind, *testkit.Authority) {
	authority, dir := testkit.NewAuthority(t, testkit.Cert{Name: "cluster"}), t.TempDir()
	cert, key := authority.Issue(testkit.Cert{Name: "node"})
	settings := []string{"--tls-cluster", "yes", "--tls-replication", "yes", "--tls-auth-clients", "no"}
	for name, content := range map[string][]byte{"ca-cert": authority.PEM, "cert": cert, "key": key} {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		settings = append(settings, "--tls-"+name+"-file", filepath.Join(dir, name))
	}
	secure := func(t testing.TB, args ...string) *testkit.Server {
		return sigrun(t, slices.Concat(args, settings, []string{"--tls-port", strconv.Itoa(testkit.FreePort(t))})...)
	}
	return secure, authority
}

func TestTLS(t *testing.T) {
	t.Parallel()
	secure, authority := withTLS(t)
	c := create(t, 1, secure, secure)
	c.checkMessages()
	c.failOverAll()
	conn, err := tls.Dial("tcp", "127.0.0.1:"+c.nodes[0].bus, authority.Client(nil))
	if err == nil {
		_, err = testkit.NewClient(t, conn).Receive()
	}
	if !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a node without a certificate gets: %v", err)
	}
}

// long skips a test that only `make clusters` runs, because it depends on the machine's speed.
func long(t *testing.T) {
	if os.Getenv("SIGRUN_FAULTS") != "all" {
		t.Skip("run by make clusters")
	}
	t.Parallel()
}

func TestEmptyPrimaryIsReplaced(t *testing.T) {
	long(t)
	c := create(t, 3, valkey, sigrun, sigrun, sigrun, valkey, sigrun)
	for shard, n := range c.nodes[:3] {
		c.write(shard, "precious")
		n.Kill9()
		n.Restart()
		n.client = n.Dial(t)
		c.promoted(shard)
		c.settle()
		c.nodes[shard].await("GET "+counters[shard], "precious")
	}
}

func TestWithRedis(t *testing.T) {
	long(t)
	for _, series := range []string{"7.0", "8.2"} {
		redis := func(t testing.TB, args ...string) *testkit.Server {
			return testkit.StartRedis(t, series, append(args, "--cluster-node-timeout", "5000")...)
		}
		c := create(t, 3, redis, redis, sigrun, sigrun, sigrun, redis)
		w, stop := c.startWriter()
		c.checkMessages()
		c.failOverAll()
		w.awaitRound()
		stop()
	}
}
