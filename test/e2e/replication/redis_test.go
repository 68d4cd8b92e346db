package fleets

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// RDB version 9 would lose the counters of the stream.
func TestInterruptedRedisReplicaKeepsItsFormat(t *testing.T) {
	t.Parallel()
	primary, replica := start(t, sigrun), start(t, redis70)
	for _, line := range []string{
		"XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XTRIM s MAXLEN 1", "DEBUG POPULATE 10000",
	} {
		primary.Do(strings.Fields(line)...)
	}
	primary.proxy.HoldAfter(2000)
	replica.Follow(primary.proxy.Port)
	primary.proxy.AwaitHolding()
	primary.proxy.Cut()
	primary.proxy.Release()
	replica.Await("master_link_status", "up")
	if added, _ := replica.Do("XINFO", "STREAM", "s").Get("entries-added"); added.Int() != 3 {
		t.Errorf("entries-added is %s", added)
	}
}

func TestRedisReplicaTellsItsVersionWithoutPassword(t *testing.T) {
	t.Parallel()
	primary, replica := start(t, sigrun), start(t, redis70)
	replica.Do("CONFIG", "SET", "requirepass", "unknown to the primary")
	// A starved replica may miss the time for its answer.
	testkit.Eventually(t, "the replica to tell its version", func() bool {
		replica.Do("REPLICAOF", "NO", "ONE")
		replica.Do("INCR", "needs a full sync")
		replica.Follow(primary.Port)
		replica.Await("master_link_status", "up")
		return strings.Contains(primary.process.Log(), "reads RDB version 10")
	})
}
