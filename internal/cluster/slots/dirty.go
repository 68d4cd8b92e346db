package slots

import (
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
)

// dirty is the slots in which a primary has keys although another node owns them. Such keys are
// hidden at once, and deleted in the background. Replicas get the deletions from their primary.
type dirty struct {
	engine  *exec.Engine
	doomed  hashslot.SlotSet
	kept    map[int]time.Duration // slots that are doomed from a time on
	spared  hashslot.SlotSet      // doomed or not, these may yet come back to the shard
	checked bool                  // all slots were looked at, after the start or the last promotion

	// These belong to the background worker.
	next   int // no doomed slot below it has keys
	eraser keyspace.Eraser
	buf    []byte
	pacer  thread.Pacer
}

func countKeys(w *exec.Worker, slots *hashslot.SlotSet) (n int) {
	for slot := range slots.All() {
		n += w.Tx.HashSlots().Total(slot)
	}
	return n
}

func (d *dirty) all() *hashslot.SlotSet {
	all := d.doomed
	for slot := range d.kept {
		all.Add(slot)
	}
	return &all
}

func (d *dirty) doom(slots *hashslot.SlotSet) { d.doomed = *d.doomed.Union(slots) }

// follow finds the slots that a new view makes dirty or clean. Those that are arriving belong to
// their imports.
func (d *dirty) follow(w *exec.Worker, before, v *topology.View, arriving *hashslot.SlotSet) {
	me := v.Myself
	d.spared = v.Unsettled
	if me.Replica {
		d.doomed, d.checked = hashslot.SlotSet{}, false
		clear(d.kept)
		return
	}
	used := me.Slots
	for slot := range v.Importing {
		used.Add(slot)
	}
	for slot := range d.kept {
		if used.Has(slot) {
			delete(d.kept, slot)
		}
	}
	d.purge(w, &used)
	suspect := before.Myself.Slots
	if !d.checked {
		d.checked = !d.engine.State.Any(state.Loading)
		suspect.AddRange(0, hashslot.Slots-1)
	}
	var found hashslot.SlotSet
	for slot := range suspect.Without(&used).Without(arriving).Without(d.all()).All() {
		if n := w.Tx.HashSlots().Total(slot); n > 0 && v.Owner(slot) != nil && (before.Migrating[slot] == nil || !d.keep(slot, n)) {
			found.Add(slot)
		}
	}
	if first, ok := found.First(); ok {
		d.engine.Logf(logs.Notice, "Deleting keys in dirty slot %d on node %s (%s) in shard %s, and in %d more slots",
			first, me.ID, me.Name, me.ShardID, found.Len()-1)
		d.doom(&found)
	}
}

// keep spares n keys that were left behind when their slot moved key by key. They exist nowhere else.
func (d *dirty) keep(slot, n int) bool {
	seconds := d.engine.Config.Int(config.ClusterDirtySlotTTL)
	if seconds > 0 {
		d.kept[slot] = monotonic() + time.Duration(seconds)*time.Second
		d.engine.Logf(logs.Warning,
			"Slot %d was given away while %d of its keys were still here. They are hidden, and will be deleted in %d seconds. "+
				"To save them, run CLUSTER SETSLOT %[1]d IMPORTING <owner> here, and MIGRATE them in each database.",
			slot, n, seconds)
	}
	return seconds > 0
}

// review dooms the kept slots whose time is up, and forgets the slots that are empty.
func (d *dirty) review(w *exec.Worker) {
	for slot, until := range d.kept {
		if monotonic() >= until {
			d.engine.Logf(logs.Notice, "Deleting keys in dirty slot %d", slot)
			d.doomed.Add(slot)
			delete(d.kept, slot)
		}
	}
	for slot := range d.doomed.All() {
		if w.Tx.HashSlots().Total(slot) == 0 {
			d.doomed.Remove(slot)
		}
	}
	d.next = 0
}

// purge deletes the doomed keys of slots that are needed again, so that they do not come back to life.
func (d *dirty) purge(w *exec.Worker, slots *hashslot.SlotSet) {
	for slot := range d.doomed.Intersect(slots).All() {
		for d.erase(w, slot) {
		}
		d.doomed.Remove(slot)
		delete(d.kept, slot)
	}
}

func (d *dirty) mayDelete() bool {
	return !d.engine.State.Any(state.Loading | state.Stopping | state.Paused | state.WritesHeld | state.Replica)
}

// deleteSome deletes a few doomed keys, and reports whether there were any. No shard is entered.
func (d *dirty) deleteSome(w *exec.Worker) bool {
	if !d.mayDelete() || d.doomed.Empty() {
		return false
	}
	for ; d.next < hashslot.Slots; d.next++ {
		if !d.doomed.Has(d.next) || d.spared.Has(d.next) {
			continue
		}
		w.Tx.HashSlots().Lock(d.next)
		some := d.erase(w, d.next)
		w.Tx.Unlock()
		if some {
			return true
		}
	}
	return false
}

// erase deletes a few keys of a slot whose shard is entered, and reports whether there were any.
func (d *dirty) erase(w *exec.Worker, slot int) bool {
	changes := w.Tx.Dirty // they are not those of a command that may be running
	db, keys := d.eraser.Erase(w.Tx, slot)
	w.Tx.Dirty = changes
	d.engine.Dirty.Add(int64(len(keys)))
	if len(keys) > 0 && d.engine.Feed.Enabled() {
		out := resp.Writer{Buf: d.buf[:0]}
		out.Array(1 + len(keys))
		out.BulkString("UNLINK")
		for _, key := range keys {
			out.Bulk(key)
		}
		d.buf = out.Buf
		d.engine.Feed.Append(db, d.buf)
	}
	return len(keys) > 0
}
