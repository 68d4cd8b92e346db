package keyspace

import "sigrun/internal/storage/census"

// Census counts the keys of all databases without waiting for a slow command. It remembers the
// counts of each shard, and uses them while that shard is held. It is safe for concurrent use. The
// zero value is ready.
type Census struct{ census.Counts }

// Update counts the shards that are free, or all if t has locked all. The owner of t holds its gate
// or observes. Without sample, it keeps the last estimates of the times to live.
func (c *Census) Update(t *Txn, sample bool) {
	if t.ks.Gates.Lending() && !t.Locks.All() {
		return // the data is half changed
	}
	c.Recount(len(t.ks.shards), func(i int, s *census.Shard) {
		switch sh := t.ks.shards[i]; {
		case t.Locks.All():
			sh.count(t, s, sample)
		case sh.mu.TryLock():
			sh.count(t, s, sample)
			sh.mu.Unlock()
		}
	})
}

// count replaces s, the last count of the shard.
func (sh *shard) count(t *Txn, s *census.Shard, sample bool) {
	var room [4]census.Database
	dbs := room[:0]
	for slot := range len(sh.tables) + len(sh.fresh) {
		tb := t.ks.tableAt(sh, slot)
		if tb.d.Len() == 0 {
			continue
		}
		d := census.Database{DB: t.ks.Number(slot), Keys: tb.d.Len(), Volatile: tb.d.Expires(), Timed: tb.d.Timed()}
		sh.subtractHidden(t.ks, tb, &d)
		if sample {
			d.SampleTTLs(&tb.d, sh.heap, t.random, t.now)
		} else {
			d.KeepTTLs(s)
		}
		dbs = append(dbs, d)
	}
	s.Databases, s.Watched = append(s.Databases[:0], dbs...), sh.watched.Len()
}

func (sh *shard) subtractHidden(ks *Keyspace, tb *table, d *census.Database) {
	if ks.hidden == nil {
		return
	}
	for slot := range ks.hidden.All() {
		if home := ks.shardOf(uint64(slot)); home == sh {
			d.Subtract(tb.d.For(uint64(slot)))
		}
	}
}
