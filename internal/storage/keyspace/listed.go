package keyspace

import "sigrun/internal/storage/value"

// Each table lists those of its keys whose values ask for it (value.Listing). Like the index of tags, the list goes
// with its table through flushes, swaps and full syncs. Deleting or changing a value does not touch it, so it may have
// further keys until the Maintainer meets them.

// List notes that the value may have become a listed one.
func (m *Mutable) List() { m.l.tb.list(m.t.ks, m.k.B) }

func (tb *table) list(ks *Keyspace, key []byte) {
	if grown := tb.listed.Add(key); grown > 0 {
		ks.otherUsed.Add(int64(grown))
	}
}

// listedValue returns the value of a key of tb, if it is a listed one. The key may have expired.
func (part *partition) listedValue(tb *table, key string) (o value.Object, ok bool) {
	o, ok = part.lookup(tb, KeyOf([]byte(key)))
	return o, ok && o.Listed()
}

// AnyListed reports whether any database has a listed value. It looks only at keys in the lists.
func (g Global) AnyListed() bool {
	for _, part := range g.t.ks.partitions {
		for _, tb := range part.tables {
			for _, key := range tb.listed.Keys() {
				if _, ok := part.listedValue(tb, key); ok {
					return true
				}
			}
		}
	}
	return false
}

// Maintainer does the periodic work on listed values, in rounds over all tables.
type Maintainer struct{ partition, db, next int }

// maintainSteps is the work that a Maintainer does on one value while it holds the partition.
const maintainSteps = 512

// Step works on the next listed value, and reports whether the round is complete. It passes over a stalled partition.
// The owner of t holds its worker lock.
func (m *Maintainer) Step(t *Txn) (done bool) {
	t.settleSlots()
	for m.partition < len(t.ks.partitions) && !m.stepIn(t, t.ks.partitions[m.partition]) {
		*m = Maintainer{partition: m.partition + 1}
	}
	done = m.partition == len(t.ks.partitions)
	m.partition %= len(t.ks.partitions)
	return done
}

// stepIn is Step for one partition. It reports whether the partition had another key.
func (m *Maintainer) stepIn(t *Txn, part *partition) (found bool) {
	if t.Locks.LockPartitionUnlessStalled(part.index).Exists() {
		return false
	}
	defer t.Unlock()
	for ; m.db < len(part.tables); m.db, m.next = m.db+1, 0 {
		tb := part.tables[m.db]
		if m.next >= len(tb.listed.Keys()) {
			continue
		}
		if o, ok := part.listedValue(tb, tb.listed.Keys()[m.next]); !ok {
			t.ks.otherUsed.Add(-int64(tb.listed.Remove(m.next)))
		} else if o.Class().Listing.Maintain(o, t.now, maintainSteps) {
			m.next++
		}
		return true
	}
	return false
}
