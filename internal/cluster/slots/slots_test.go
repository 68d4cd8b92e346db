package slots_test

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The decisions are tested in test/sim/cluster. This test is about the connections and the keys.
func TestMigrationBetweenServers(t *testing.T) {
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	source, target := c.Nodes[0], c.Nodes[1]
	const keys = 300 // several batches of the sweeper
	for i := range keys {
		source.Run("SET {b}%d old", i) // in slot 3300
	}
	source.Run("SET c stays")
	target.Run("ACL SETUSER mover on >secret +@all ~*")
	migrate := func() { source.Run("CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE %s", target.ID) }

	source.Run("CONFIG SET primaryuser mover primaryauth wrong")
	migrate()
	awaitJob(source, "failed", "Failed to AUTH to target node: -WRONGPASS")
	source.Run("CONFIG SET primaryauth secret")

	// A cancelled import leaves nothing behind.
	source.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 1")
	migrate()
	awaitJob(target, "waiting-for-paused", "")
	expectInt(t, target, "CLUSTER COUNTKEYSINSLOT 3300", keys)
	expectInt(t, target, "DBSIZE", 0)
	source.Expect("-ERR Slot export in progress", "CLUSTER", "SETSLOT", "1", "STABLE")
	target.Expect("-ERR Slot import in progress", "CLUSTER", "SETSLOT", "1", "STABLE")
	source.Run("CLUSTER CANCELSLOTMIGRATIONS")
	awaitJob(target, "failed", "Connection lost to source")
	expectInt(t, target, "CLUSTER COUNTKEYSINSLOT 3300", 0)

	// Writes after the snapshot arrive too, but only those of the slot.
	migrate()
	awaitJob(source, "waiting-to-pause", "")
	source.Run("SET {b}0 new")
	source.Run("DEL {b}1")
	source.Run("SET c changed")
	source.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
	awaitJob(source, "success", "")
	awaitJob(target, "success", "")

	source.Expect("-MOVED 3300", "GET", "{b}0")
	target.Expect("$3\r\nnew", "GET", "{b}0")
	expectInt(t, target, "DBSIZE", keys-1)
	expectInt(t, target, "CLUSTER COUNTKEYSINSLOT 7365", 0)
	expectInt(t, source, "DBSIZE", 1)
	source.AwaitField("sigrun_cluster_dirty_keys", "0")
}

// awaitJob waits until the newest job is in a state, with a message that begins as given.
func awaitJob(n *harness.Node, state, message string) {
	n.T().Helper()
	n.Await("a job in the state "+state, func() bool {
		jobs := n.Run("CLUSTER GETSLOTMIGRATIONS").Elems
		if len(jobs) == 0 {
			return false
		}
		gotState, _ := jobs[0].Get("state")
		gotMessage, _ := jobs[0].Get("message")
		return gotState.Text == state && strings.HasPrefix(gotMessage.Text, message)
	})
}

func expectInt(t *testing.T, n *harness.Node, line string, want int64) {
	t.Helper()
	if got := n.Ask(line); got.IsError() || got.Int() != want {
		t.Errorf("%s on port %s: got %s, want %d", line, n.Port, testkit.Show(got), want)
	}
}
