package server

import (
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

// heldCache is a cache of 40 MB. A slow command holds its only key, which nearly fills it. A write of 30 MB is waiting
// for memory.
type heldCache struct {
	*slowRig
	slow           *trap
	holder, writer *testkit.Client
	tries          atomic.Int64 // how often the write has been attempted
}

func startHeldCache(t *testing.T, policy string) *heldCache {
	testkit.NeedModule(t, "bloom")
	c := &heldCache{slowRig: startSlow(t, netio.DriverAuto, 1,
		"maxmemory", "40mb", "maxmemory-policy", policy, "value-compression", "no")}
	c.look.MustDo("SETRANGE", "held", "35000000", "x")
	c.wrap("cms.initbydim", func(ctx *command.Ctx, run command.Handler) error {
		defer c.tries.Add(1)
		return run(ctx)
	})
	c.slow = c.trap("bitcount")
	c.holder = c.start(c.slow, "BITCOUNT held")
	c.await("sigrun_slow_commands", 1)

	c.writer = c.dial()
	send(t, c.writer, "CMS.INITBYDIM "+c.keyApart("sketch", "held")+" 7500000 1")
	testkit.Eventually(t, "the claim", func() bool {
		return c.tries.Load() > 0 && shareOf(c.ks.Rest).reservations.pending()
	})
	return c
}

func (c *heldCache) endSlowCommand() {
	c.slow.letGo()
	receive(c.t, c.holder, "4")
}

// This happens when several clients write large values: one still holds the key that must be evicted for the next.
func TestLargeWriteWaitsForAHeldKeyThatCanBeEvicted(t *testing.T) {
	c := startHeldCache(t, "allkeys-lru")
	for range 100 { // allow time for a premature retry
		c.look.MustDo("PING")
	}
	if tries := c.tries.Load(); tries != 1 {
		t.Errorf("the write ran %d times before the slow command ended, want 1", tries)
	}
	c.endSlowCommand()
	receive(t, c.writer, "OK")
}

// Until a large write ends, its memory counts, but there is no key to evict. The write need not count as slow yet.
func TestLargeWriteWaitsForAKeyThatIsBeingCreated(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	r := startSlow(t, netio.DriverAuto, 1,
		"maxmemory", "40mb", "maxmemory-policy", "allkeys-lru", "value-compression", "no")
	first, second := keyspace.KeyOf([]byte("first")), r.keyApart("second", "first")
	workerLock := r.ks.NewWorkerLock()
	defer r.ks.DropWorkerLock(workerLock)
	tx := r.ks.NewTxn(workerLock, nil)

	workerLock.Lock()
	tx.Lock([]keyspace.Key{first})
	block := tx.Heap(first).Alloc(35_000_000, offheap.Values)
	send(t, r.look, "CMS.INITBYDIM "+second+" 7500000 1")
	time.Sleep(50 * time.Millisecond) // allow time for a premature refusal
	tx.Heap(first).Free(block, offheap.Values)
	tx.Unlock()
	workerLock.Unlock()

	receive(t, r.look, "OK")
}

func TestHopelessWriteEvictsNothingWhileItWaits(t *testing.T) {
	c := startHeldCache(t, "volatile-lru")
	key := c.keyApart("volatile", "held")
	c.look.MustDo("SET", key, "v", "EX", "9999")
	for range 100 {
		if c.look.MustDo("EXISTS", key).Int() != 1 {
			t.Fatal("a key was evicted for a write that only waits")
		}
	}
	c.endSlowCommand()
	if got, err := c.writer.Receive(); err != nil || !got.IsError() {
		t.Errorf("got %q and %v, want OOM", got.Raw, err)
	}
}
