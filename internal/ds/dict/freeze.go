package dict

import (
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// A table that holds a collection's elements can be snapshotted while it keeps changing. Freeze flips the table's epoch
// bit, so that it differs from the bit of every record. That marks all records as unsaved. The snapshot then scans the
// table, a few buckets at a time, and calls Take for each record. A writer calls BeforeChange before it changes or
// deletes a record, and the heap's Guard saves the record first if it is still unsaved. New records get the new bit.
// Once all records are saved, all bits agree again, and Thaw ends the snapshot.

// Freeze starts a snapshot of the table by marking all records as unsaved. The table must not be frozen already.
func (d *Dict) Freeze() { d.epoch, d.frozen = d.epoch^1, true }

// Thaw ends the snapshot that Freeze started. Take must have been called for every record.
func (d *Dict) Thaw() { d.frozen = false }

// Frozen reports whether the table is being saved.
func (d *Dict) Frozen() bool { return d.frozen }

// Take claims record r for saving. It reports whether r needed saving and was still
// unclaimed.
func (d *Dict) Take(h *offheap.Heap, r offheap.Ref) bool {
	rec := At(h, r)
	if rec.Epoch() == d.epoch {
		return false
	}
	rec.SetEpoch(d.epoch)
	return true
}

// BeforeChange saves record r if a running snapshot still needs it. Call it before changing or replacing r, and before
// freeing any block that r refers to. Delete calls it itself.
func (d *Dict) BeforeChange(h *offheap.Heap, r offheap.Ref) {
	if d.frozen && d.Take(h, r) {
		h.Guard(unsafe.Pointer(d), r)
	}
}

// Renew replaces the record at p with r, which has the same key, and gives r the table's epoch bit. It must also be
// called after a record has been rewritten in place.
func (d *Dict) Renew(h *offheap.Heap, p *Pos, r offheap.Ref) {
	At(h, r).SetEpoch(d.epoch)
	p.SetRef(r)
}
