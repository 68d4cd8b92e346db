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

// emptyTables is the most empty tables that one call of Next skips.
const emptyTables = 64

// Next visits the keys of at most the given number of buckets of one shard, and reports
// whether the round is complete. visit must not change anything; keys that have expired
// and are not deleted yet are visited too. The owner of t holds its gate and has no
// shard locked.
func (c *Cursor) Next(t *Txn, buckets int, visit func(db int, o value.Object)) (round bool) {
	t.Locks.settleSlots()
	ks := t.ks
	for range emptyTables {
		if c.db >= ks.dbs {
			c.db, c.shard, c.pos = 0, 0, 0
			return true
		}
		if c.step(t, ks.shards[c.shard], buckets, visit) {
			return false
		}
	}
	return false
}

// step visits the next keys of a shard, and reports whether the shard has any. At the end of its
// table it advances to the next shard.
func (c *Cursor) step(t *Txn, sh *shard, buckets int, visit func(db int, o value.Object)) (some bool) {
	if t.Locks.lockShardUnlessStalled(sh).Exists() {
		return true // a later call goes on here
	}
	defer t.Unlock()
	if c.db < len(sh.tables) && sh.tables[c.db].d.Len() > 0 {
		d := &sh.tables[c.db].d
		for some = true; buckets > 0; buckets-- {
			c.refs, c.pos = d.Scan(sh.heap, c.pos, c.refs[:0])
			for _, r := range c.refs {
				visit(t.ks.Number(c.db), sh.object(r))
			}
			if c.pos == 0 {
				break
			}
		}
	}
	if !some || c.pos == 0 {
		c.pos = 0
		c.shard++
		if c.shard == len(t.ks.shards) {
			c.shard = 0
			c.db++
		}
	}
	return some
}
