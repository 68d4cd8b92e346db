package server

import (
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

func TestCollectorReturnsIdlePagesThatDoNotFit(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1, Clock: clock.Real})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	heap := ks.NewHeap()
	heap.Free(heap.Alloc(20<<20, offheap.Transient), offheap.Transient)
	c := collector{ks: ks}
	c.makeRoom(1<<20, 1<<40)
	if idle := ks.Idle(); idle < 16<<20 {
		t.Fatalf("with much room, only %d bytes stay idle", idle)
	}
	c.makeRoom(50<<20, 51<<20)
	if idle := ks.Idle(); idle > minGarbage {
		t.Errorf("%d bytes stay idle", idle)
	}
}
