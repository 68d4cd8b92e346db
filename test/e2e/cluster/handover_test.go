package cluster

import (
	"math"
	"testing"

	"sigrun/test/harness"
)

// The source and the third primary hear nothing on the bus, so the target's claim stays its own opinion.
func TestUnheardClaimTakesNoWrites(t *testing.T) {
	t.Parallel()
	c := create(t, 3, sigrun, sigrun, sigrun)
	from, to, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	from.Run("SET b 1")
	to.Run("DEBUG SLOTMIGRATION PREVENT-FAILOVER 1")
	startExport(from, to)
	awaitJob(to, "failover-granted", "")
	const allPackets, noPackets = -2, -1
	for _, n := range []*harness.Node{from, third} {
		n.Run("DEBUG DROP-CLUSTER-PACKET-FILTER %d", allPackets)
	}
	to.Run("DEBUG SLOTMIGRATION PREVENT-FAILOVER 0")
	awaitJob(to, "success", "")

	writer := to.Dial()
	writer.Send("INCR", "b")
	to.AwaitField("blocked_clients", "1")
	to.Expect("$1\r\n1", "GET", "b")
	to.ExpectPause("slot_migration_in_progress write", 1, math.MaxInt64)
	for _, n := range []*harness.Node{from, third} {
		n.Run("DEBUG DROP-CLUSTER-PACKET-FILTER %d", noPackets)
		n.Run("DEBUG CLUSTERLINK KILL FROM %s", to.ID) // or the target waits long for the lost answers
	}
	if reply, err := writer.Receive(); err != nil || reply.Int() != 2 {
		t.Errorf("got %q, error %v, want 2", reply.Raw, err)
	}
	awaitJob(from, "success", "")
}

func TestShorterLogOfMigrationsTakesEffectAtOnce(t *testing.T) {
	t.Parallel()
	c := create(t, 2, peer, peer)
	from, to := c.Nodes[0], c.Nodes[1]
	holdExport(from, to)
	from.Run("CLUSTER CANCELSLOTMIGRATIONS")
	awaitJob(from, "cancelled", "")
	c.Drain() // by now nothing else makes the node look at its migrations
	from.Run("CONFIG SET cluster-slot-migration-log-max-len 0")
	from.Await("an empty log", func() bool { return len(from.Run("CLUSTER GETSLOTMIGRATIONS").Elems) == 0 })
}

// Tools reset a node as soon as its last slot has left. Its keys may not be deleted yet.
func TestResetWithHiddenKeys(t *testing.T) {
	t.Parallel()
	c := create(t, 2, sigrun, sigrun)
	from, to := c.Nodes[0], c.Nodes[1]
	from.Run("SET b left-behind")
	from.Run("CLUSTER SETSLOT %d MIGRATING %s", movedSlot, to.ID)
	to.Run("CLUSTER SETSLOT %d NODE %s", movedSlot, to.ID) // the target has the higher epoch
	from.AwaitField("sigrun_cluster_dirty_keys", "1")
	from.Run("CLUSTER RESET")
}
