package replication

import (
	"strings"
	"testing"

	"sigrun/test/harness"
)

// startRedisPair returns a Sigrun and a Redis 7.0, which does not replicate it yet.
func startRedisPair(t *testing.T) (primary, replica *member) {
	replica = startMember(t, harness.Redis70)
	return startMember(t, sigrun), replica
}

// RDB version 9 would lose the counters of the stream.
func TestInterruptedRedisReplicaKeepsItsFormat(t *testing.T) {
	t.Parallel()
	primary, replica := startRedisPair(t)
	for _, line := range []string{
		"XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XTRIM s MAXLEN 1", "DEBUG POPULATE 10000",
	} {
		primary.Run("%s", line)
	}
	primary.proxy.HoldAfter(2000)
	replica.ReplicaOf(primary.proxy.Port)
	primary.proxy.AwaitHolding()
	primary.proxy.Cut()
	primary.proxy.Release()
	replica.AwaitLink()
	if added, _ := replica.Do("XINFO", "STREAM", "s").Get("entries-added"); added.Int() != 3 {
		t.Errorf("entries-added = %s, want 3", added)
	}
}

func TestRedisReplicaTellsItsVersionWithoutPassword(t *testing.T) {
	t.Parallel()
	primary, replica := startRedisPair(t)
	replica.Do("CONFIG", "SET", "requirepass", "unknown to the primary")
	// A starved replica may miss the time for its answer.
	harness.Await(t, "the replica to tell its version", func() bool {
		replica.Do("REPLICAOF", "NO", "ONE")
		replica.Do("INCR", "needs a full sync")
		replica.ReplicaOf(primary.Port)
		replica.AwaitLink()
		return strings.Contains(primary.Process.Log(), "reads RDB version 10")
	})
}
