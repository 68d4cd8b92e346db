package cluster

import "testing"

// The source and the third primary hear nothing on the bus, so the target's claim stays its own opinion.
func TestUnheardClaimTakesNoWrites(t *testing.T) {
	t.Parallel()
	c := create(t, 3, sigrun, sigrun, sigrun)
	from, to, third := c.nodes[0], c.nodes[1], c.nodes[2]
	from.do("SET b 1")
	to.do("DEBUG SLOTMIGRATION PREVENT-FAILOVER 1")
	from.startExport(to)
	to.awaitJob("failover-granted", "")
	const allPackets, noPackets = -2, -1
	for _, n := range []*node{from, third} {
		n.do("DEBUG DROP-CLUSTER-PACKET-FILTER %d", allPackets)
	}
	to.do("DEBUG SLOTMIGRATION PREVENT-FAILOVER 0")
	to.awaitJob("success", "")

	writer := to.Dial(t)
	writer.Send("INCR", "b")
	to.await("INFO clients", "blocked_clients:1")
	to.expect("$1\r\n1", "GET", "b")
	for _, n := range []*node{from, third} {
		n.do("DEBUG DROP-CLUSTER-PACKET-FILTER %d", noPackets)
		n.do("DEBUG CLUSTERLINK KILL FROM %s", to.id) // or the target waits long for the lost answers
	}
	if reply, err := writer.Receive(); err != nil || reply.Int() != 2 {
		t.Errorf("got %q, %v", reply.Raw, err)
	}
	from.awaitJob("success", "")
}

// Tools reset a node as soon as its last slot has left. Its keys may not be deleted yet.
func TestResetWithHiddenKeys(t *testing.T) {
	t.Parallel()
	c := create(t, 2, sigrun, sigrun)
	from, to := c.nodes[0], c.nodes[1]
	from.do("SET b left-behind")
	from.do("CLUSTER SETSLOT %d MIGRATING %s", movedSlot, to.id)
	to.do("CLUSTER SETSLOT %d NODE %s", movedSlot, to.id) // it has the higher epoch
	from.await("INFO sigrun", "cluster_dirty_keys:1")
	from.do("CLUSTER RESET")
}
