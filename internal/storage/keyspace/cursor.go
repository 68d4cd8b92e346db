package keyspace

import (
	"sigrun/internal/base/event"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// position is how far a cursor has come in the tables of one database.
type position struct {
	partition int
	pos       uint64
	refs      []offheap.Ref
}

// scan visits the next buckets of tb, a table of the locked partition part. After the last bucket it moves p to the
// next partition. want selects the subtables to scan; nil means all.
func (p *position) scan(part *partition, tb *table, want func(int) bool, buckets int, visit func(value.Object)) {
	p.refs, p.pos = part.scan(tb, p.pos, want, buckets, p.refs[:0], visit)
	if p.pos == 0 {
		p.partition++
	}
}

// scan implements position.scan. It returns the buffer refs for reuse, and the next position, or 0 at the end.
func (part *partition) scan(
	tb *table, pos uint64, want func(int) bool, buckets int, refs []offheap.Ref, visit func(value.Object),
) ([]offheap.Ref, uint64) {
	part.use(tb.account)
	for range buckets {
		refs, pos = tb.d.ScanSome(part.heap, pos, want, refs)
		if pos == 0 {
			break
		}
	}
	part.visitAll(refs, visit)
	return refs, pos
}

// visitAll prefetches the records before it visits them, so that their cache misses overlap.
func (part *partition) visitAll(refs []offheap.Ref, visit func(value.Object)) {
	for _, r := range refs {
		dict.PrefetchRef(part.heap, r)
	}
	for _, r := range refs {
		visit(part.object(r))
	}
}

// each visits all records of tb, a table of this partition. want selects the subtables; nil means all.
func (part *partition) each(tb *table, want func(int) bool, visit func(value.Object)) {
	const buckets = 4 // how many to prefetch at a time
	var room [16 * buckets]offheap.Ref
	for pos, more := uint64(0), true; more; more = pos != 0 {
		_, pos = part.scan(tb, pos, want, buckets, room[:0], visit)
	}
}

// Cursor cycles through the keys of all databases, a few at a time, while they change. A
// key that exists for a whole round is visited at least once in that round.
type Cursor struct {
	position
	db int
}

// Next visits the keys of at most the given number of buckets of one partition, and reports
// whether the round is complete. visit must not change anything; keys that have expired
// and are not deleted yet are visited too. The owner of t holds its worker lock and has no
// partition locked.
func (c *Cursor) Next(t *Txn, buckets int, visit func(db int, o value.Object)) (round bool) {
	if t.Locks.LockPartitionUnlessStalled(c.partition).Exists() {
		return false // the next call retries this partition
	}
	defer t.Unlock()
	part := t.ks.partitions[c.partition]
	for db, tb := range part.visibleFrom(c.db) {
		if db != c.db {
			c.db, c.pos = db, 0
		}
		if tb.d.Len() == 0 {
			continue
		}
		c.scan(part, tb, nil, buckets, func(o value.Object) { visit(db, o) })
		if c.pos == 0 {
			c.partition, c.db = part.index, db+1
		}
		return false
	}
	c.partition, c.db, c.pos = (part.index+1)%len(t.ks.partitions), 0, 0
	return c.partition == 0
}

// DatabaseCursor passes once over the keys of one database while they change, with the guarantees of Cursor. It skips
// hidden hash slots. The zero value stands at the beginning.
type DatabaseCursor struct {
	position
	partitions int
}

// Next visits the keys of at most the given number of buckets in the database that t has selected. If a slow command
// prevents that, it returns an event that fires when the stall ends. The rules of Cursor.Next apply. Do not call it
// after Done.
func (c *DatabaseCursor) Next(t *Txn, buckets int, visit func(o value.Object)) (stall event.Event) {
	c.partitions = len(t.ks.partitions)
	part := t.ks.partitions[c.partition]
	if stall := t.Locks.LockPartitionUnlessStalled(part.index); stall.Exists() {
		return stall
	}
	defer t.Unlock()
	c.scan(part, part.selected(t), part.subtablesOf(t.ks, t.ks.hidden, false), buckets, visit)
	return event.Event{}
}

// Done reports whether the pass is complete.
func (c *DatabaseCursor) Done() bool { return c.partitions > 0 && c.partition == c.partitions }

// Progress returns the share of all hashes that the cursor has passed, from 0 to 1.
func (c *DatabaseCursor) Progress() float64 {
	return (float64(c.partition) + float64(c.pos)/(1<<64)) / float64(max(c.partitions, 1))
}

// FullCursor is a DatabaseCursor that includes hidden hash slots and waits for slow commands. It also works on a
// Staging.
type FullCursor struct{ position }

// Next visits the keys of one bucket, and returns the share of the database that is done: 1 at
// the end. visit must not change keys. t has locked all partitions, or none.
func (c *FullCursor) Next(t *Txn, visit func(value.Object)) (done float64) {
	part := t.ks.partitions[c.partition]
	if !t.Locks.All() {
		t.Locks.LockPartition(c.partition)
		defer t.Unlock()
	}
	c.scan(part, part.selected(t), nil, 1, visit)
	return float64(c.partition) / float64(len(t.ks.partitions))
}
