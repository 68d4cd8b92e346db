package cluster

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// expectInvalidation has a client of each node cache the absence of a key in movedSlot. After change, each client must
// be told to empty its cache.
func expectInvalidation(t *testing.T, change func(), nodes ...*harness.Node) {
	t.Helper()
	caches := make([]*testkit.Client, len(nodes))
	for i, n := range nodes {
		caches[i] = n.Dial()
		caches[i].Hello(3)
		pipeline(caches[i], "CLIENT TRACKING ON", "READONLY")
		n.Await("a read of the absent key", func() bool { return pipeline(caches[i], "ASKING", "GET b")[1].Nil })
	}
	change()
	for i, cache := range caches {
		const want = ">2\r\n$10\r\ninvalidate\r\n_\r\n"
		if got, err := cache.ReceiveAny(); string(got.Raw) != want {
			t.Fatalf("the client of node %d got %q (%v), want %q", i, got.Raw, err, want)
		}
	}
}

func TestCachedAbsenceEndsWhenTheSlotLeaves(t *testing.T) {
	t.Parallel()
	c := create(t, 2, sigrun, sigrun, sigrun, sigrun)
	from, to, replica := c.Nodes[0], c.Nodes[1], c.Replica(0)

	t.Log("a migration key by key begins, and is called off")
	to.Run("CLUSTER SETSLOT %d IMPORTING %s TIMEOUT 0", movedSlot, from.ID)
	begin := func() { from.Run("CLUSTER SETSLOT %d MIGRATING %s TIMEOUT 0", movedSlot, to.ID) }
	expectInvalidation(t, begin, from, replica)
	expectInvalidation(t, func() { to.Run("CLUSTER SETSLOT %d STABLE TIMEOUT 0", movedSlot) }, to)
	from.Run("CLUSTER SETSLOT %d STABLE TIMEOUT 0", movedSlot)

	t.Log("the slot moves atomically")
	expectInvalidation(t, func() { startExport(from, to) }, from, replica)
	awaitJob(from, "success", "")
	c.Agree()

	t.Log("the slot is given up")
	expectInvalidation(t, func() { to.Run("CLUSTER DELSLOTS %d", movedSlot) }, to)
}
