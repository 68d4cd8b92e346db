package keyspace

import (
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
)

// This file offloads values without the Hand: for loaders, for DEBUG TIER and for tests.

// Bypass lets a loader send its values straight to the tier once memory is full. They are then still in the processor's
// cache, and the hand need not search for them among all the stubs. The zero value is ready.
type Bypass struct{ x Transfer }

// bypassSize is how many bytes a Bypass writes at a time.
const bypassSize = 256 << 10

// Add queues the value of k for offloading if memory is nearly full. Call it after storing k, while the partition is
// still locked.
func (b *Bypass) Add(t *Txn, k Key) {
	if t.Tiered() && t.Share().Tier.bypass.Load() {
		b.x.addKey(t, k)
	}
}

// Flush offloads the queued values if they amount to bypassSize. It waits for the disk, and after a failure the values
// stay in memory. The caller holds its worker lock, which Flush releases during the write, and has no partition locked.
func (b *Bypass) Flush(t *Txn) {
	if b.x.Bytes < bypassSize {
		return
	}
	err := tier.ErrFull
	if store := t.cold.tier.store; store.Room() >= b.x.Bytes {
		t.Locks.WithoutWorkerLock(func() { err = b.x.Wait(store) })
	}
	if err == nil {
		b.x.Commit(t)
	}
	b.x.Reset()
}

// Close empties the queue. Values that have not been flushed stay in memory.
func (b *Bypass) Close() { b.x.Reset() }

// transferSize is how many bytes OffloadAll writes at a time.
const transferSize = 1 << 20

// OffloadAll moves all eligible values to the disk tier, however recently they were used. It waits for the disk.
func (g Global) OffloadAll() error {
	var x Transfer
	var sweep Sweep
	for _, part := range g.t.ks.partitions {
		var position sweepPosition
		for ended := false; !ended; {
			ended = sweep.advance(g.t, part, nil, &position, func(table int, o value.Object) bool {
				x.addIfMovable(g.t.ks, part, table, o)
				return x.Bytes < transferSize
			})
			if x.Bytes < transferSize && !ended {
				continue
			}
			if err := x.offloadNow(g.t); err != nil {
				return err
			}
		}
	}
	return nil
}

// Offload moves the value of k to the disk tier, if it is eligible. It waits for the disk. The partition of k must be
// locked.
func (c Cold) Offload(k Key) error {
	var x Transfer
	x.addKey(c.t, k)
	return x.offloadNow(c.t)
}

func (x *Transfer) addKey(t *Txn, k Key) {
	part, tb := t.locate(k)
	id := t.db
	if tb.column != nil {
		id = tb.column.id
	}
	if o, found := part.lookup(tb, k); found {
		x.addIfMovable(t.ks, part, id, o)
	}
}

func (x *Transfer) addIfMovable(ks *Keyspace, part *partition, table int, o value.Object) {
	if part.frozenAt(o) == nil && ks.mayOffload(ks.tableAt(part, table), table, o) {
		x.addPlain(part, table, KeyOf(o.Rec.Key()), o)
	}
}

// offloadNow writes the values of x to the tier and replaces them with stubs, while t keeps their partitions locked.
func (x *Transfer) offloadNow(t *Txn) error {
	if len(x.items) == 0 {
		return nil
	}
	defer x.Reset()
	if t.ks.Tier.store.Room() <= 0 {
		return tier.ErrFull
	}
	if err := x.Wait(t.ks.Tier.store); err != nil {
		return err
	}
	x.Commit(t)
	return nil
}
