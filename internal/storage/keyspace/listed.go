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
func (sh *shard) listedValue(tb *table, key string) (o value.Object, ok bool) {
	o, ok = sh.lookup(tb, KeyOf([]byte(key)))
	return o, ok && o.Listed()
}

// AnyListed reports whether any database has a listed value. It looks only at keys in the lists.
func (g Global) AnyListed() bool {
	for _, sh := range g.t.ks.shards {
		for _, tb := range sh.tables {
			for _, key := range tb.listed.Keys() {
				if _, ok := sh.listedValue(tb, key); ok {
					return true
				}
			}
		}
	}
	return false
}

// Maintainer does the periodic work on listed values, in rounds over all tables.
type Maintainer struct{ shard, db, next int }

// maintainSteps is the work that a Maintainer does on one value while it holds the shard.
const maintainSteps = 512

// Step works on the next listed value, and reports whether the round is complete. It passes over a stalled shard.
// The owner of t holds its worker lock.
func (m *Maintainer) Step(t *Txn) (done bool) {
	t.settleSlots()
	for m.shard < len(t.ks.shards) && !m.stepIn(t, t.ks.shards[m.shard]) {
		*m = Maintainer{shard: m.shard + 1}
	}
	done = m.shard == len(t.ks.shards)
	m.shard %= len(t.ks.shards)
	return done
}

// stepIn is Step for one shard. It reports whether the shard had another key.
func (m *Maintainer) stepIn(t *Txn, sh *shard) (found bool) {
	if t.Locks.LockShardUnlessStalled(sh.index).Exists() {
		return false
	}
	defer t.Unlock()
	for ; m.db < len(sh.tables); m.db, m.next = m.db+1, 0 {
		tb := sh.tables[m.db]
		if m.next >= len(tb.listed.Keys()) {
			continue
		}
		if o, ok := sh.listedValue(tb, tb.listed.Keys()[m.next]); !ok {
			t.ks.otherUsed.Add(-int64(tb.listed.Remove(m.next)))
		} else if o.Class().Listing.Maintain(o, t.now, maintainSteps) {
			m.next++
		}
		return true
	}
	return false
}
