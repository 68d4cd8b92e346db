package cells

import (
	"slices"
	"time"

	"sigrun/bench/rig"
	"sigrun/test/harness"
)

var clusterCells = []Cell{
	{"cluster-crash", "cluster", "s", low, Times(1), Times(0.8), onClusters(clusterCrash),
		"from the kill of a primary to the first write on its replica, cluster-node-timeout 5000"},
	{"cluster-failover-gap", "cluster", "ms", low, Flat(100), Flat(20), onClusters(clusterHandOver),
		"longest time without an acknowledged SET around CLUSTER FAILOVER"},
}

const (
	shards      = 3 // each has a replica
	nodeTimeout = 5 * time.Second
)

// With clusterSettings a cluster forms quickly, and a stall causes no failover.
var clusterSettings = []string{
	"repl-diskless-sync-delay 0",
	"cluster-ping-interval 100",
	"cluster-replica-no-failover yes",
	"cluster-replica-validity-factor 0",
	"cluster-manual-failover-timeout 60000",
}

// onClusters measures each shard of a cluster of each kind once, and takes the median.
func onClusters(measure func(c *harness.Cluster, shard int, o rig.Options) float64) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		var clusters [2]*harness.Cluster
		rig.ForBoth(func(who int) { clusters[who] = startCluster(r.KindOnAll(who), r.NewScope()) })
		var measured [2]int
		return rig.Sample(min(r.Rounds, shards), func(who int) float64 {
			shard := measured[who]
			measured[who]++
			return measure(clusters[who], shard, r.Options)
		}).Medians()
	}
}

func startCluster(k harness.Kind, scope *harness.Scope) *harness.Cluster {
	kinds := slices.Repeat([]harness.Kind{k.With(clusterSettings...)}, 2*shards)
	c := harness.StartCluster(scope, shards, kinds...)
	for shard, primary := range c.Primaries() {
		primary.Do("SET", harness.ShardKeys[shard], "v")
		primary.Do("WAIT", "1", "0")
	}
	return c
}

// awaitWrite returns when s has taken a write to the key of a shard.
func awaitWrite(s *server, shard int) {
	rig.PollUntil(rig.InfoEvery, rig.ReplyTimeout, "a write on the new primary", func() bool {
		return s.Try("SET", harness.ShardKeys[shard], "v").IsOK()
	})
}

// clusterCrash returns how many seconds a shard takes no writes after its primary is killed.
func clusterCrash(c *harness.Cluster, shard int, o rig.Options) float64 {
	timeout := time.Duration(min(1, 0.1+10*o.Scale) * float64(nodeTimeout))
	c.Replica(shard).Run("CONFIG SET cluster-replica-no-failover no")
	for _, s := range c.Nodes[shard:] { // earlier rounds have killed the others
		s.Run("CONFIG SET cluster-ping-interval 0 cluster-node-timeout %d", timeout.Milliseconds())
	}
	time.Sleep(timeout) // the pings fall into their usual rhythm

	begin := time.Now()
	c.Nodes[shard].Kill()
	awaitWrite(c.Replica(shard), shard)
	return time.Since(begin).Seconds()
}

// clusterHandOver returns the longest gap, in milliseconds, of a client that follows the redirection.
func clusterHandOver(c *harness.Cluster, shard int, _ rig.Options) float64 {
	old, next := c.Nodes[shard], c.Replica(shard)
	order := rig.InBackground(func() {
		time.Sleep(failoverLoad)
		next.Do("CLUSTER", "FAILOVER")
	})
	var acks gaps
	begin := time.Now()
	for old.Try("SET", harness.ShardKeys[shard], "v").IsOK() && time.Since(begin) < rig.ReplyTimeout {
		acks.note()
	}
	order.Wait()
	awaitWrite(next, shard)
	acks.note()
	old.AwaitLink()
	return acks.longest.Seconds() * 1000
}
