package keyspace

import (
	"sigrun/internal/ds/dict"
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
	t.settleSlots()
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
	if t.Locks.LockShardUnlessStalled(sh.index).Exists() {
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

// DatabaseCursor passes once over the keys of one database while they change, with the guarantees of Cursor. It skips
// hidden hash slots. The zero value stands at the beginning.
type DatabaseCursor struct {
	shard, shards int
	pos           uint64
	refs          []offheap.Ref
}

// Next visits the keys of at most the given number of buckets in the database that t has selected. It reports whether
// a slow command has kept it from doing so. The rules of Cursor.Next apply. Do not call it after Done.
func (c *DatabaseCursor) Next(t *Txn, buckets int, visit func(o value.Object)) (stalled bool) {
	c.shards = len(t.ks.shards)
	sh := t.ks.shards[c.shard]
	if t.Locks.LockShardUnlessStalled(sh.index).Exists() {
		return true
	}
	defer t.Unlock()
	d, visible := &sh.selected(t).d, sh.partitionsOf(t.ks, t.ks.hidden, false)
	c.refs = c.refs[:0]
	for range buckets {
		c.refs, c.pos = d.ScanSome(sh.heap, c.pos, visible, c.refs)
		if c.pos == 0 {
			c.shard++
			break
		}
	}
	for _, r := range c.refs {
		dict.PrefetchRef(sh.heap, r)
	}
	for _, r := range c.refs {
		visit(sh.object(r))
	}
	return false
}

// Done reports whether the pass is complete.
func (c *DatabaseCursor) Done() bool { return c.shards > 0 && c.shard == c.shards }

// Progress returns the share of all hashes that the cursor has passed, from 0 to 1.
func (c *DatabaseCursor) Progress() float64 {
	return (float64(c.shard) + float64(c.pos)/(1<<64)) / float64(max(c.shards, 1))
}
