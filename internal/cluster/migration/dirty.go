package migration

import (
	"maps"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/sys/logs"
)

// Keys is the data of a node, in all databases and including hidden keys.
type Keys interface {
	CountKeys(slot int) int
	// DeleteKeys empties a slot at once, also on the replicas.
	DeleteKeys(slot int)
	// MayDelete reports whether the node may write to its replication stream now.
	MayDelete() bool
}

// CountKeys returns the number of keys in some slots.
func CountKeys(keys Keys, slots *hashslot.SlotSet) (n int) {
	for slot := range slots.All() {
		n += keys.CountKeys(slot)
	}
	return n
}

// DirtySlots are the slots in which a primary has keys although another node owns them. The word is
// Valkey's, which deletes such keys at once. Here they are only hidden at once, and the driver deletes
// them in the background. Replicas get the deletions from their primary.
type DirtySlots struct {
	condemned hashslot.SlotSet      // slots whose keys are to be deleted
	retained  map[int]time.Duration // slots whose deletion is deferred, and until when
	unsettled hashslot.SlotSet      // slots that may still return to the shard, so their keys must stay
	scanned   bool                  // all slots have been checked since startup or the last promotion
}

// All returns the dirty slots. The caller owns the set.
func (d *DirtySlots) All() *hashslot.SlotSet {
	all := d.condemned
	for slot := range d.retained {
		all.Add(slot)
	}
	return &all
}

// Condemned reports whether the keys of a slot are scheduled for deletion.
func (d *DirtySlots) Condemned(slot int) bool { return d.condemned.Has(slot) }

// NextToDelete returns the first slot >= from whose keys the driver should delete, provided that Keys.MayDelete is
// true. The slot may be empty already.
func (d *DirtySlots) NextToDelete(from int) (slot int, ok bool) {
	if d.condemned.Empty() {
		return 0, false
	}
	for slot = from; slot < hashslot.Slots; slot++ {
		if d.condemned.Has(slot) && !d.unsettled.Has(slot) {
			return slot, true
		}
	}
	return 0, false
}

func (d *DirtySlots) condemn(slots *hashslot.SlotSet) { d.condemned = *d.condemned.Union(slots) }

// follow finds the slots that the machine's new view makes dirty or clean.
func (d *DirtySlots) follow(m *Machine, keys Keys, before *topology.View) {
	me := m.view.Myself
	d.unsettled = m.view.Unsettled
	if me.Replica {
		d.condemned = hashslot.SlotSet{}
		clear(d.retained)
		d.scanned = false
		return
	}

	inUse := me.Slots
	for slot := range m.view.Importing {
		inUse.Add(slot)
	}
	maps.DeleteFunc(d.retained, func(slot int, _ time.Duration) bool { return inUse.Has(slot) })
	d.deleteNow(keys, &inUse)

	// Usually only a slot that this node has just owned can have become dirty.
	candidates := before.Myself.Slots
	if !d.scanned {
		d.scanned = !m.Loading
		candidates.AddRange(0, hashslot.Slots-1)
	}
	arriving := m.Slots(Hidden) // the import jobs manage these slots' keys
	d.add(m, keys, before, candidates.Without(&inUse).Without(arriving).Without(d.All()))
}

// add marks as dirty each candidate slot that has keys here but is owned by another node.
func (d *DirtySlots) add(m *Machine, keys Keys, before *topology.View, candidates *hashslot.SlotSet) {
	var found hashslot.SlotSet
	for slot := range candidates.All() {
		switch n := keys.CountKeys(slot); {
		case n == 0 || m.view.Owner(slot) == nil:
		case before.Migrating[slot] != nil && m.DirtySlotTTL > 0:
			d.retain(m, slot, n)
		default:
			found.Add(slot)
		}
	}

	if first, ok := found.First(); ok {
		me := m.view.Myself
		m.Logf(logs.Notice, "Deleting keys in dirty slot %d on node %s (%s) in shard %s, and in %d more slots",
			first, me.ID, me.Name, me.ShardID, found.Len()-1)
		d.condemn(&found)
	}
}

// retain defers the deletion of n keys that a key-by-key migration left behind in slot. They exist nowhere else.
func (d *DirtySlots) retain(m *Machine, slot, n int) {
	if d.retained == nil {
		d.retained = map[int]time.Duration{}
	}
	d.retained[slot] = m.Now + time.Duration(m.DirtySlotTTL)*time.Second
	m.Logf(logs.Warning, "Slot %d was reassigned while %d of its keys were still here. They are hidden, and will be "+
		"deleted in %d seconds. To save them, run CLUSTER SETSLOT %[1]d IMPORTING <owner> here, and MIGRATE them in "+
		"each database.",
		slot, n, m.DirtySlotTTL)
}

// review schedules retained slots for deletion once their TTL has passed, and stops tracking slots that have been
// emptied.
func (d *DirtySlots) review(m *Machine, keys Keys) {
	for slot, until := range d.retained {
		if m.Now >= until {
			m.Logf(logs.Notice, "Deleting keys in dirty slot %d", slot)
			d.condemned.Add(slot)
			delete(d.retained, slot)
		}
	}
	for slot := range d.condemned.All() {
		if keys.CountKeys(slot) == 0 {
			d.condemned.Remove(slot)
		}
	}
}

// deleteNow immediately empties any of slots that are scheduled for deletion, because they are about to be used again.
func (d *DirtySlots) deleteNow(keys Keys, slots *hashslot.SlotSet) {
	for slot := range d.condemned.Intersect(slots).All() {
		keys.DeleteKeys(slot)
		d.condemned.Remove(slot)
		delete(d.retained, slot)
	}
}
