package keyspace

import "sigrun/internal/storage/value"

// Each table keeps a list of the keys whose values need periodic maintenance (value.Listing). Like the tag index, the
// list stays with its table through flushes, swaps and full syncs. Deleting or changing a value does not update the
// list, so it may have stale keys until the Maintainer removes them.

// List adds the key to its table's maintenance list. Call it when a change may have made value.Listing.Has true.
func (m *Mutable) List() { m.l.list(m.k.B) }

func (l *location) list(key []byte) {
	if len(l.tb.listed.Keys()) == 0 && l.tb.visible {
		l.part.listing.set(l.tb.db, l.tb)
	}
	if grown := l.tb.listed.Add(key); grown > 0 {
		l.tb.charge(int64(grown))
	}
}

// listedValue returns the value of key in tb, if the value needs periodic maintenance. The key may have expired.
func (part *partition) listedValue(tb *table, key string) (o value.Object, ok bool) {
	o, ok = part.lookup(tb, KeyOf([]byte(key)))
	return o, ok && o.Listed()
}

// AnyListed reports whether any database has a value that needs periodic maintenance (see value.Listing). It checks
// only the keys in the maintenance lists.
func (g Global) AnyListed() bool {
	for _, part := range g.t.ks.partitions {
		for _, tb := range part.listing.from(0) {
			for _, key := range tb.listed.Keys() {
				if _, ok := part.listedValue(tb, key); ok {
					return true
				}
			}
		}
	}
	return false
}

// Maintainer does the periodic maintenance that some values need (see value.Listing), in rounds over all tables.
type Maintainer struct{ partition, db, next int }

// maintainSteps is the work that a Maintainer does on one value while it holds the partition.
const maintainSteps = 512

// Step works on the next value that needs maintenance, and reports whether the round is complete. It skips a partition
// that a slow command holds. The caller holds its worker lock.
func (m *Maintainer) Step(t *Txn) (done bool) {
	for m.partition < len(t.ks.partitions) && !m.stepIn(t, t.ks.partitions[m.partition]) {
		*m = Maintainer{partition: m.partition + 1}
	}
	done = m.partition == len(t.ks.partitions)
	m.partition %= len(t.ks.partitions)
	return done
}

// stepIn works on the next key in the maintenance lists of part. It returns false if there is none, or if a slow
// command holds the partition.
func (m *Maintainer) stepIn(t *Txn, part *partition) (found bool) {
	if t.Locks.LockPartitionUnlessStalled(part.index).Exists() {
		return false
	}
	defer t.Unlock()
	for db, tb := range part.listing.from(m.db) {
		if db != m.db {
			m.db, m.next = db, 0
		}
		if m.next >= len(tb.listed.Keys()) {
			continue
		}
		if o, ok := part.listedValue(tb, tb.listed.Keys()[m.next]); !ok {
			tb.charge(-int64(tb.listed.Remove(m.next)))
		} else if o.Class().Listing.Maintain(o, t.now, maintainSteps) {
			m.next++
		}
		if len(tb.listed.Keys()) == 0 {
			part.listing.delete(db)
		}
		return true
	}
	return false
}
