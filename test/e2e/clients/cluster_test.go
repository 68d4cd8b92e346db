//go:build clients

package clients

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// In each stage a program asks for the change of that name. Then it increments the counters
// key:0 to key:99, checks their values, and runs a pipeline, a script and a shard message.
var clusterStages = []string{"start", "half-moved", "resharded", "planned", "killed"}

const clusterKeys = 100

var clusterFollowers = map[string]follower{
	"go-redis": followClusterWithGoRedis,
	"redis-py": python("follow_cluster.py").run,
	"ioredis":  javaScript("follow_cluster.js").run,
	"Jedis":    java("JedisInCluster.java").run,
	"Lettuce":  java("LettuceInCluster.java").run,
}

func TestCluster(t *testing.T) {
	for library, follow := range clusterFollowers {
		t.Run(library, func(t *testing.T) {
			c := startCluster(t)
			args := append([]string{c.Nodes[0].Port}, clusterStages...)
			judge(t, clusterStages, follow(t, c.change, args...))
		})
	}
}

// cluster has three shards with a replica each. It has the node timeout of a real one, because a primary gets killed.
type cluster struct {
	*harness.Cluster
	t *testing.T
}

func startCluster(t *testing.T) cluster {
	k := harness.Sigrun.With("cluster-node-timeout 5000")
	return cluster{harness.StartCluster(t, 3, slices.Repeat([]harness.Kind{k}, 6)...), t}
}

func (c cluster) manage(format string, args ...any) {
	words := strings.Fields("cli --cluster-yes --cluster " + fmt.Sprintf(format, args...))
	if out, err := exec.Command(testkit.SigrunBinary(c.t), words...).CombinedOutput(); err != nil {
		c.t.Fatalf("%s: %v\n%s", words, err, out)
	}
}

func (c cluster) change(stage string) {
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	switch stage {
	case "half-moved":
		slot := first.Run("CLUSTER KEYSLOT key:0").Text
		second.Do("CLUSTER", "SETSLOT", slot, "IMPORTING", first.ID)
		first.Do("CLUSTER", "SETSLOT", slot, "MIGRATING", second.ID)
		first.Run("MIGRATE %s key:0 0 60000", second.HostPort())
		first.Expect("-ASK ", "GET", "key:0")
	case "resharded":
		c.manage("fix %s", first.Addr)
		c.manage("rebalance %s --cluster-weight %s=3 --cluster-use-atomic-slot-migration", first.Addr, third.ID)
	case "planned":
		c.FailOver(1)
	case "killed":
		c.killPrimary(2)
	}
}

// killPrimary kills the primary of a shard when its replica has all data, and waits until that has taken over.
func (c cluster) killPrimary(shard int) {
	primary, replica := c.Nodes[shard], c.Replica(shard)
	replica.AwaitOffsetOf(primary)
	primary.Kill()
	for _, n := range c.Nodes {
		if n != primary {
			n.Await("the failover", func() bool { return !n.Try("CLUSTER", "REPLICAS", replica.ID).IsError() })
			n.AwaitReply("CLUSTER INFO", "cluster_state:ok")
		}
	}
}

func followClusterWithGoRedis(t *testing.T, answer func(stage string), args ...string) map[string]string {
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:" + args[0]}})
	defer c.Close()
	ctx, said := t.Context(), map[string]string{}
	for round, stage := range args[1:] {
		answer(stage)
		if stage == "killed" { // a dead node sends no MOVED, and go-redis renews its map only now and then
			testkit.Eventually(t, "a new map", func() bool {
				c.ReloadState(ctx)
				return c.Exists(ctx, "a").Err() == nil
			})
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
				t.Fatalf("%s: got %v, want %d", stage, r, round+1)
			}
		}
		testkit.NoError(t, c.SPublish(ctx, "news", stage).Err())
		said[stage] = "ok"
	}
	return said
}
