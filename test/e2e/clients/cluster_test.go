//go:build clients

package clients

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
)

// In each stage a program asks for the change of that name. Then it increments the counters
// key:0 to key:99, checks their values, and runs a pipeline, a script and a shard message.
var clusterStages = []string{"start", "half-moved", "resharded", "planned", "killed"}

const clusterKeys = 100

func TestCluster(t *testing.T) {
	for library, follow := range map[string]follower{
		"go-redis": followClusterWithGoRedis,
		"redis-py": python("follow_cluster.py").run,
		"ioredis":  javaScript("follow_cluster.js").run,
		"Jedis":    java("JedisInCluster.java").run,
		"Lettuce":  java("LettuceInCluster.java").run,
	} {
		t.Run(library, func(t *testing.T) {
			c := startCluster(t)
			judge(t, clusterStages, follow(t, c.change, append([]string{strconv.Itoa(c.nodes[0].Port)}, clusterStages...)...))
		})
	}
}

// cluster begins with three primaries, followed by their replicas.
type cluster struct {
	t     *testing.T
	nodes []*testkit.Server
}

func startCluster(t *testing.T) *cluster {
	c, addresses := &cluster{t: t}, ""
	for range 6 {
		n := testkit.StartSigrun(t, "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(testkit.FreePort(t)),
			"--cluster-node-timeout", "5000", "--repl-diskless-sync-delay", "0")
		c.nodes, addresses = append(c.nodes, n), addresses+" "+n.Addr
	}
	c.manage("create %s --cluster-replicas 1", addresses)
	return c
}

func (c *cluster) manage(format string, args ...any) {
	words := strings.Fields("cli --cluster-yes --cluster " + fmt.Sprintf(format, args...))
	if out, err := exec.Command(testkit.SigrunBinary(c.t), words...).CombinedOutput(); err != nil {
		c.t.Fatalf("%s: %v\n%s", words, err, out)
	}
}

func nodeID(n *testkit.Server) string { return n.Do("CLUSTER", "MYID").Text }

func (c *cluster) change(stage string) {
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	switch stage {
	case "half-moved":
		slot := first.Do("CLUSTER", "KEYSLOT", "key:0").Text
		second.Do("CLUSTER", "SETSLOT", slot, "IMPORTING", nodeID(first))
		first.Do("CLUSTER", "SETSLOT", slot, "MIGRATING", nodeID(second))
		first.Do("MIGRATE", "127.0.0.1", strconv.Itoa(second.Port), "key:0", "0", "60000")
		if r := first.Dial(c.t).Do("GET", "key:0"); !strings.HasPrefix(r.Text, "ASK ") {
			c.t.Fatalf("the source says %s", r)
		}
	case "resharded":
		c.manage("fix %s", first.Addr)
		c.manage("rebalance %s --cluster-weight %s=3 --cluster-use-atomic-slot-migration", first.Addr, nodeID(third))
	case "planned":
		c.failOver(second, func(replica *testkit.Server) { replica.Do("CLUSTER", "FAILOVER") })
	case "killed":
		c.failOver(third, func(*testkit.Server) { third.Kill9() })
	}
}

// failOver calls cause when the primary's replica has all data, and waits until it has taken over.
func (c *cluster) failOver(primary *testkit.Server, cause func(replica *testkit.Server)) {
	for _, replica := range c.nodes[3:] {
		if role := replica.Do("ROLE").Texts(); role[0] != "slave" || role[2] != strconv.Itoa(primary.Port) {
			continue
		}
		testkit.Eventually(c.t, "equal offsets", func() bool { return primary.Do("ROLE").Texts()[1] == replica.Do("ROLE").Texts()[4] })
		cause(replica)
		for _, n := range c.nodes {
			testkit.Eventually(c.t, "the failover", func() bool {
				return n.Exited() || !n.Dial(c.t).Do("CLUSTER", "REPLICAS", nodeID(replica)).IsError() &&
					strings.Contains(n.Do("CLUSTER", "INFO").Text, "cluster_state:ok")
			})
		}
		return
	}
	c.t.Fatalf("%s has no replica", primary.Addr)
}

func followClusterWithGoRedis(t *testing.T, answer func(stage string), args ...string) map[string]string {
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:" + args[0]}})
	defer c.Close()
	ctx, said := t.Context(), map[string]string{}
	for round, stage := range args[1:] {
		answer(stage)
		if stage == "killed" { // a dead node sends no MOVED, and go-redis renews its map only now and then
			testkit.Eventually(t, "a new map", func() bool { c.ReloadState(ctx); return c.Exists(ctx, "a").Err() == nil })
		}
		var replies []*redis.Cmd
		pipeline := c.Pipeline()
		for i := range clusterKeys {
			key := fmt.Sprint("key:", i)
			replies = append(replies, c.Do(ctx, "incr", key), pipeline.Do(ctx, "get", key))
		}
		_, err := pipeline.Exec(ctx)
		testkit.NoError(t, err)
		for _, r := range append(replies, c.Eval(ctx, "return redis.call('GET', KEYS[1])", []string{"key:0"})) {
			if n, _ := r.Int(); n != round+1 {
				t.Fatalf("%s: %v", stage, r)
			}
		}
		testkit.NoError(t, c.SPublish(ctx, "news", stage).Err())
		said[stage] = "ok"
	}
	return said
}
