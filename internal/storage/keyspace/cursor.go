package keyspace

import (
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Cursor cycles through the keys of all databases, a few at a time, while they change. A
// key that exists for a whole round is visited at least once in that round.
type Cursor struct {
	db, shard int
	pos       uint64
	refs      []offheap.Ref
}

// emptyTables is how many empty tables a step passes over.
const emptyTables = 64

// Next visits the keys of at most the given number of buckets of one shard, and reports
// whether the round is complete. visit must not change anything; keys that have expired
// and are not deleted yet are visited too. The owner of t holds its gate and has no
// shard locked.
func (tr *Cursor) Next(t *Txn, buckets int, visit func(db int, o value.Object)) (round bool) {
	t.Locks.settleSlots()
	ks := t.ks
	for range emptyTables {
		if tr.db >= ks.dbs {
			tr.db, tr.shard, tr.pos = 0, 0, 0
			return true
		}
		if tr.step(t, ks.shards[tr.shard], buckets, visit) {
			return false
		}
	}
	return false
}

// step visits the next keys of a shard and goes on to the next one behind its last.
// It reports whether there were any.
func (tr *Cursor) step(t *Txn, sh *shard, buckets int, visit func(db int, o value.Object)) (some bool) {
	t.Locks.lockShard(sh)
	defer t.Unlock()
	if tr.db < len(sh.tables) && sh.tables[tr.db].d.Len() > 0 {
		d := &sh.tables[tr.db].d
		for some = true; buckets > 0; buckets-- {
			tr.refs, tr.pos = d.Scan(sh.heap, tr.pos, tr.refs[:0])
			for _, r := range tr.refs {
				visit(t.ks.Number(tr.db), sh.object(r))
			}
			if tr.pos == 0 {
				break
			}
		}
	}
	if !some || tr.pos == 0 {
		tr.pos = 0
		tr.shard++
		if tr.shard == len(t.ks.shards) {
			tr.shard = 0
			tr.db++
		}
	}
	return some
}
