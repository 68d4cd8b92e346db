package keyspace

import (
	"sigrun/internal/base/event"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// A SCAN cursor is a position in hash order, with the partition in its high bits. It keeps only the
// bits that can differ, and so fits 53 bits, for clients that store it in a double.
const cursorShift = 64 - dict.CursorBits - 8

// scanBatch is how many records Scan collects before it visits them, so that their cache misses overlap.
const scanBatch = 64

// Scan visits the keys of the selected database from cursor on, at least count of them or those of ten times as many
// buckets, and returns the next cursor; 0 after the last key. Keys that exist from the first call (cursor 0) to the
// last are visited; some may be visited twice. It skips hidden hash slots, and those in which no key can match the glob
// pattern, which may be nil. visit must not change anything, or keep its argument; expired keys are visited too.
//
// SCAN's guarantees do not need an atomic view. So unless t has locked all partitions, Scan locks one at a time. If a
// slow command holds one, Scan returns cursor 0 and an event that fires when the stall ends, and the caller must
// discard what was visited.
func (t *Txn) Scan(
	pattern []byte, cursor uint64, count int, visit func(o value.Object),
) (next uint64, stall event.Event) {
	if t.ks.slotted {
		return t.scanSlots(pattern, cursor, count, visit)
	}
	defer t.leavePartition()
	bits := t.ks.partitionBits
	line := cursor << cursorShift
	i := int(line >> 1 >> (63 - bits))
	pos := line << bits
	var room [dict.BatchCap]offheap.Ref
	refs := room[:0]
	for visited, buckets, done := 0, 0, false; !done && i < len(t.ks.partitions); {
		if stall := t.enterPartition(i); stall.Exists() {
			return 0, stall
		}
		part, earlier := t.ks.partitions[i], len(refs)
		part.use(part.selected(t).account)
		refs, pos = part.selected(t).d.Scan(part.heap, pos, refs)
		visited += len(refs) - earlier
		buckets++
		done = visited >= count || buckets >= 10*count && visited > 0 || buckets >= 1000*count
		if done || pos == 0 || len(refs) >= scanBatch {
			part.visitAll(refs, visit)
			refs = refs[:0]
		}
		if pos == 0 {
			i++
		}
	}
	if i == len(t.ks.partitions) {
		return 0, stall
	}
	return (uint64(i)<<1<<(63-bits) | pos>>bits) >> cursorShift, stall
}

// enterPartition locks partition i in place of any other, unless t has it already.
func (t *Txn) enterPartition(i int) (stall event.Event) {
	if t.Locks.Holds(i) {
		return stall
	}
	t.Unlock()
	return t.Locks.LockPartitionUnlessStalled(i)
}

// leavePartition undoes enterPartition.
func (t *Txn) leavePartition() {
	if !t.Locks.All() {
		t.Unlock()
	}
}

// DeleteExpired deletes those of the keys that have expired, unless a slow command holds their partitions. t has locked
// all partitions, or none.
func (t *Txn) DeleteExpired(keys []Key) {
	defer t.leavePartition()
	for _, k := range keys {
		if stall := t.enterPartition(t.ks.PartitionOf(k.Hash)); !stall.Exists() {
			t.Exists(k)
		}
	}
}

// slotOf returns the only hash slot whose keys can match a glob pattern, if there is such a slot.
func (ks *Keyspace) slotOf(pattern []byte) (slot int, ok bool) {
	if !ks.slotted || pattern == nil {
		return 0, false
	}
	return hashslot.PatternSlot(pattern)
}

// scanSlots implements Scan for a Slotted keyspace. As in Valkey, the hash slot is in the low bits of the cursor.
func (t *Txn) scanSlots(pattern []byte, cursor uint64, count int, visit func(o value.Object)) (uint64, event.Event) {
	first, last := 0, hashslot.Slots-1
	if slot, ok := t.ks.slotOf(pattern); ok {
		first, last = slot, slot
	}
	if int(cursor%hashslot.Slots) < first {
		cursor = uint64(first)
	}
	slot, next, stall := t.HashSlots().ScanRange(int(cursor%hashslot.Slots), last, cursor/hashslot.Slots, count, visit)
	if slot > last || stall.Exists() {
		return 0, stall
	}
	return next*hashslot.Slots + uint64(slot), stall
}

// ScanRange visits about count keys of the hash slots from slot to last, skipping hidden slots. It returns the slot and
// cursor at which to continue; nextSlot is last+1 at the end. It locks partitions as Txn.Scan does.
func (hs HashSlots) ScanRange(
	slot, last int, cursor uint64, count int, visit func(o value.Object),
) (nextSlot int, next uint64, stall event.Event) {
	defer hs.t.leavePartition()
	for ; slot <= last; slot, cursor = slot+1, 0 {
		stall = hs.t.enterPartition(hs.t.ks.PartitionOf(uint64(slot)))
		if stall.Exists() {
			break
		}
		if hs.Len(slot) == 0 || hs.Hidden(slot) {
			continue
		}
		if count <= 0 {
			break
		}
		next = hs.Scan(slot, cursor, count, func(o value.Object) { count--; visit(o) })
		if next != 0 {
			break
		}
	}
	return slot, next, stall
}
