package keyspace

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// HashSlots gives access by cluster hash slot to the keys in a Txn's selected database. The keyspace must be Slotted.
// The cost of a method is at most proportional to the content of the slots it touches.
//
// A hash slot takes the place of the low bits of its keys' hashes. The lowest of these choose
// the partition, and the others a subtable of the partition's table. So there is no second index.
//
// This server does not serve the keys of a hidden slot: they are arriving from another node, or waiting to be deleted.
// Snapshots include them, and a Txn finds them by name. But Database leaves them out, and neither the Sweeper nor an
// Evictor deletes them.
type HashSlots struct{ t *Txn }

// HashSlots returns t's view of the selected database by hash slot. It follows Select.
func (t *Txn) HashSlots() HashSlots {
	invariant.Assert(t.ks.slotted, "hash slots need a slotted keyspace")
	return HashSlots{t}
}

// HidesSlots reports whether any hash slot is hidden. The owner of t holds its worker lock.
func (t *Txn) HidesSlots() bool { return t.ks.hidden != nil }

// Hidden reports whether key is in a hidden hash slot. The owner of t holds its worker lock.
func (t *Txn) Hidden(key []byte) bool {
	return t.ks.hidden != nil && t.ks.hidden.Has(hashslot.Slot(key))
}

// Hidden reports whether a slot is hidden. The owner of the Txn holds its worker lock.
func (hs HashSlots) Hidden(slot int) bool { return hs.t.ks.hidden != nil && hs.t.ks.hidden.Has(slot) }

// Lock locks the partition that holds a slot in all databases.
func (hs HashSlots) Lock(slot int) { hs.t.Locks.LockOne(uint64(slot)) }

// Hide makes these slots the hidden ones. The Txn has locked all partitions.
func (hs HashSlots) Hide(slots hashslot.SlotSet) {
	invariant.Assert(hs.t.Locks.All(), "hiding slots needs all partitions")
	ks, before := hs.t.ks, hs.t.ks.hidden
	ks.hidden = nil
	if !slots.Empty() {
		ks.hidden = &slots
	}
	if before != ks.hidden {
		ks.hiddenVersion++
	}
}

// Abandon says that another server changes the keys of these slots from now on. Each WATCH on them fails, and clients
// empty their caches. The Txn has locked all partitions.
func (hs HashSlots) Abandon(slots *hashslot.SlotSet) {
	invariant.Assert(hs.t.Locks.All(), "abandoning slots needs all partitions")
	for _, part := range hs.t.ks.partitions {
		part.watched.Lost(func(k Key) bool { return slots.Has(k.Slot()) })
	}
	if hs.t.tracker != nil {
		hs.t.tracker.Flushed(hs.t)
	}
}

// HiddenSet returns the hidden slots, or nil, and a number that changes whenever they do. The set itself never
// changes. The owner of the Txn holds its worker lock.
func (hs HashSlots) HiddenSet() (slots *hashslot.SlotSet, version uint64) {
	return hs.t.ks.hidden, hs.t.ks.hiddenVersion
}

// subtable returns the table of a slot whose partition is locked.
func (hs HashSlots) subtable(slot int) (*partition, *dict.Dict) {
	part := hs.t.ks.partitionOf(uint64(slot))
	part.use(part.selected(hs.t).account)
	return part, part.selected(hs.t).d.For(uint64(slot))
}

// Len is the number of keys in a slot, even if it is hidden. Its partition is locked.
func (hs HashSlots) Len(slot int) int {
	_, d := hs.subtable(slot)
	return d.Len()
}

// Total returns the number of keys in a hash slot, summed over all databases. The Txn has locked all partitions.
func (hs HashSlots) Total(slot int) (n int) {
	part := hs.t.ks.partitionOf(uint64(slot))
	for _, tb := range part.visibleFrom(0) {
		n += tb.d.For(uint64(slot)).Len()
	}
	return n
}

// slotCursorBits is the width of a cursor within a slot. Together with the slot it fits 53
// bits, and it is exact for two billion keys.
const slotCursorBits = 53 - hashslot.SlotBits

// Scan visits about count keys of one hash slot, even a hidden one, from cursor on. It returns the next cursor, or 0 at
// the end. The slot's partition must be locked.
func (hs HashSlots) Scan(slot int, cursor uint64, count int, visit func(o value.Object)) (next uint64) {
	part, d := hs.subtable(slot)
	var room [64]offheap.Ref
	pos := cursor << (64 - slotCursorBits)
	for {
		var refs []offheap.Ref
		refs, pos = d.Scan(part.heap, pos, room[:0])
		part.visitAll(refs, visit)
		next = pos >> (64 - slotCursorBits)
		count -= len(refs)
		if pos == 0 || count <= 0 && next != cursor {
			return next
		}
	}
}

// subtablesOf returns a filter for the per-hash-slot subtables of part. If in is true, the filter accepts the hash
// slots in set, and otherwise those not in set. It returns nil, meaning no filter, if set is nil.
func (part *partition) subtablesOf(ks *Keyspace, set *hashslot.SlotSet, in bool) func(piece int) bool {
	if set == nil {
		return nil
	}
	return func(piece int) bool { return set.Has(piece<<ks.partitionBits|part.index) == in }
}

// StartSnapshot starts a snapshot of the given hash slots in all databases; see Global.StartSnapshot. It flips the
// epoch bit of these slots only, so writes to other slots copy nothing. The Snapshot's Total and Len still count all
// slots.
func (hs HashSlots) StartSnapshot(slots hashslot.SlotSet, walker, writers Saver) *Snapshot {
	ks, inverted := hs.t.ks, slots
	if ks.inverted != nil {
		for i := range inverted {
			inverted[i] ^= ks.inverted[i]
		}
	}
	ks.inverted = &inverted
	return hs.t.Global().startSnapshot(&slots, walker, writers)
}

// Eraser deletes the keys of hash slots, a few at a time. The zero value is ready.
type Eraser struct {
	cursor uint64 // resuming here skips the emptied buckets of a large slot
	keys   parts
}

// eraseKeys is about how many keys one call of Erase deletes.
const eraseKeys = 64

// Erase deletes some keys of a slot, expired or not. It returns their database and their names,
// which are valid until the next call. There are none if the slot is empty in all databases.
// t has locked the slot's partition.
func (e *Eraser) Erase(t *Txn, slot int) (db int, keys [][]byte) {
	defer func(db int, mode Mode) { t.db, t.mode = db, mode }(t.db, t.mode)
	t.mode |= Import
	hs := t.HashSlots()
	t.db = -1
	for db, tb := range t.ks.partitionOf(uint64(slot)).visibleFrom(0) {
		if tb.d.For(uint64(slot)).Len() > 0 {
			t.db = db
			break
		}
	}
	if t.db < 0 {
		return 0, nil
	}
	e.keys.reset()
	for len(e.keys.views) == 0 {
		e.cursor = hs.Scan(slot, e.cursor, eraseKeys, func(o value.Object) { e.keys.add(o.Rec.Key()) })
	}
	for _, key := range e.keys.views {
		t.Delete(KeyOf(key))
	}
	return t.DB(), e.keys.views
}
