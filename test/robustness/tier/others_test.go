package tier

import (
	"fmt"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var tiered = harness.Sigrun.With("maxmemory 16mb", "tier-dir tier", "tier-timeout 600000", "rdbcompression no")

// beyondMemory is how many keys take three times the maxmemory of tiered.
var beyondMemory = keysFor(48 * mb)

func appendTo(i int) []string { return []string{"APPEND", key(i), ""} }

func expectCold(t *testing.T, nodes ...*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		if cold := n.Number("tier_values"); cold < beyondMemory/2 || n.Number("tier_errors") > 0 {
			t.Errorf("port %s has %d cold values and %d errors, want at least %d and 0",
				n.Port, cold, n.Number("tier_errors"), beyondMemory/2)
		}
	}
}

// A member that comes back empty catches up, and a new leader serves the cold values.
func TestQuorumGroup(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	g := harness.StartGroup(t, tiered, tiered, tiered)
	leader, follower := g.Leader(), g.Followers()[0]
	follower.Kill()
	follower.Wipe()
	fillGroup := func(command func(i int) []string) {
		c := g.Leader().Dial()
		defer c.Close()
		mustEach(t, c, 0, beyondMemory, command)
	}
	fillGroup(set)
	leader.Do("BGREWRITEAOF")
	follower.Start()
	fillGroup(appendTo)
	g.Converge()

	leader.Kill()
	verify(t, g.Leader().Dial(), 0, beyondMemory)
	leader.Restart()
	g.Converge()
	for _, m := range g.Members {
		expectCold(t, m.Node)
	}
}

func TestSlotMoves(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	primaries := harness.StartCluster(t, 2, tiered, tiered).Primaries()
	source, target := primaries[0], primaries[1]
	const tag = "{b}" // hashes to a slot of the first shard
	setTagged := func(i int) []string { return []string{"SET", tag + key(i), valueOf(i)} }
	mustEach(t, source.Dial(), 0, beyondMemory, setTagged)
	digest, slot := source.Digest(), hashslot.Slot([]byte(tag))

	source.Run("CLUSTER MIGRATESLOTS SLOTSRANGE %d %[1]d NODE %s", slot, target.ID)
	source.AwaitReply("DBSIZE", ":0\r")
	target.AwaitReply("DBSIZE", fmt.Sprintf(":%d\r", beyondMemory))
	if target.Digest() != digest {
		t.Error("the data differs")
	}
	expectCold(t, target)
	source.AwaitField("tier_file_bytes", "0")
}
