package cluster

import "testing"

// longHandover keeps the timeouts of a failover or a handover out of a test. A pause lasts twice as long.
const longHandover = 600_000

func TestInfoShowsThePauseOfAManualFailover(t *testing.T) {
	t.Parallel()
	c := create(t, 1, peer, peer)
	primary, replica := c.Nodes[0], c.Replica(0)
	primary.Run("CONFIG SET cluster-manual-failover-timeout %d", longHandover)
	const votes = 6
	replica.Run("DEBUG DROP-CLUSTER-PACKET-FILTER %d", votes)
	replica.Run("CLUSTER FAILOVER")
	primary.Process.WaitLog("Manual failover requested by replica")
	primary.ExpectPause("failover_in_progress write", longHandover, 2*longHandover)
	replica.ExpectPause("none none", 0, 0)

	primary.Run("CLIENT PAUSE %d WRITE", longHandover)
	primary.ExpectPause("failover_in_progress write", longHandover, 2*longHandover)
	primary.Run("CLIENT PAUSE %d WRITE", 4*longHandover)
	primary.ExpectPause("client_pause write", 3*longHandover, 4*longHandover)
	primary.Run("CLIENT UNPAUSE")
	primary.ExpectPause("failover_in_progress write", longHandover, 2*longHandover)

	replica.Run("CLUSTER FAILOVER TAKEOVER")
	primary.AwaitField("role", "slave")
	primary.ExpectPause("none none", 0, 0)
}

func TestInfoShowsThePauseOfASlotMigration(t *testing.T) {
	t.Parallel()
	c := create(t, 2, peer, peer)
	from, to := c.Nodes[0], c.Nodes[1]
	for _, n := range c.Nodes {
		n.Run("CONFIG SET cluster-manual-failover-timeout %d", longHandover)
	}
	to.Run("DEBUG SLOTMIGRATION PREVENT-FAILOVER 1")
	startExport(from, to)
	awaitJob(to, "failover-granted", "")
	from.ExpectPause("slot_migration_in_progress write", longHandover, 2*longHandover)
	to.Run("DEBUG SLOTMIGRATION PREVENT-FAILOVER 0")
	awaitJob(from, "success", "")
	for _, n := range c.Nodes {
		n.AwaitField("paused_reason", "none")
	}
}
