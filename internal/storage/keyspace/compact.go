package keyspace

import (
	"bytes"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Compaction is one pass of defragmentation: it offers all tables, records and values to an
// offheap.Mover, a slice at a time, while commands and snapshots go on. The zero value is a pass
// that has not begun.
//
// A block may move whenever its shard is locked, because nobody keeps a Ref after unlocking a
// shard. That includes this pass, which remembers only positions and keys, and the walker of a cut,
// whose epoch bits move with the records. The exception is a frozen value. The cut knows it by its
// blocks, so the pass skips it.
//
// The pass covers the tables of Stagings too, because compression leaves gaps in them.
type Compaction struct {
	Mover offheap.Mover
	// KeysMoved and KeysStayed count keys by whether a block moved in their first slice.
	KeysMoved, KeysStayed int64
	// Skipped reports whether the pass met a frozen value.
	Skipped bool

	shards []shardCompaction // those that are not finished
	turn   int
}

// shardCompaction is how far a pass has come in one shard.
type shardCompaction struct {
	sh    *shard
	table int // for Keyspace.tableAt
	pos   uint64
	large []largeValue // to be finished before the table goes on
}

// largeValue is a value that takes more than one slice.
type largeValue struct {
	table  int
	key    Key
	cursor any
}

// Step does one slice, of about budget blocks, and reports whether the pass is complete. The
// shards take turns, so that a waiting command gets in between two slices. The owner of t
// holds its worker lock and has no shard locked.
func (c *Compaction) Step(t *Txn, budget int) (done bool) {
	if len(c.shards) == 0 {
		t.settleSlots()
	}
	t.Locks.LockShard(c.nextShard(t.ks).index)
	return c.slice(t, budget)
}

// TryStep is Step for a caller that must not wait for a slow command, or for other worker locks. If the shard whose
// turn it is is stalled, TryStep only passes the turn on.
func (c *Compaction) TryStep(t *Txn, budget int) (done, stalled bool) {
	if t.Locks.LockShardUnlessStalled(c.nextShard(t.ks).index).Exists() {
		return false, true
	}
	return c.slice(t, budget), false
}

// nextShard passes the turn on, and returns the shard that has it now.
func (c *Compaction) nextShard(ks *Keyspace) *shard {
	if len(c.shards) == 0 {
		for _, sh := range ks.shards {
			c.shards = append(c.shards, shardCompaction{sh: sh})
		}
	}
	c.turn = (c.turn + 1) % len(c.shards)
	return c.shards[c.turn].sh
}

// slice works in the shard that has the turn, which t has locked, and unlocks it.
func (c *Compaction) slice(t *Txn, budget int) (done bool) {
	s := &c.shards[c.turn]
	defer t.Unlock()
	c.Mover.Heap, c.Mover.Budget = s.sh.heap, budget
	s.sh.heap.TakeBack(budget)
	for ; !c.Mover.Spent(); c.Mover.Budget-- {
		if len(s.large) > 0 {
			c.resumeValue(t.ks, s)
			continue
		}
		tb := t.ks.tableAt(s.sh, s.table)
		if tb == nil {
			c.shards = append(c.shards[:c.turn], c.shards[c.turn+1:]...)
			return len(c.shards) == 0
		}
		c.resumeTable(s, tb)
	}
	return false
}

func (c *Compaction) resumeTable(s *shardCompaction, tb *table) {
	m := &c.Mover
	s.pos = tb.d.Defrag(m, s.pos, func(r offheap.Ref) offheap.Ref {
		before := m.Moved
		r = m.Move(r, offheap.Records)
		o := s.sh.object(r)
		if cursor := c.value(s.sh, o, nil); cursor != nil {
			s.large = append(s.large, largeValue{s.table, KeyOf(bytes.Clone(o.Rec.Key())), cursor})
		}
		if m.Moved > before {
			c.KeysMoved++
		} else {
			c.KeysStayed++
		}
		return r
	})
	if s.pos == 0 {
		s.table++
	}
}

func (c *Compaction) resumeValue(ks *Keyspace, s *shardCompaction) {
	last := len(s.large) - 1
	v := &s.large[last]
	var p dict.Pos
	tb := ks.tableAt(s.sh, v.table) // a Staging may have ended meanwhile
	if tb != nil && tb.d.For(v.key.Hash).Find(s.sh.heap, v.key.Hash, v.key.B, &p) {
		v.cursor = c.value(s.sh, s.sh.object(p.Ref()), v.cursor)
		if v.cursor != nil {
			return
		}
	}
	s.large = s.large[:last]
}

// value is o.Defrag unless o is frozen.
func (c *Compaction) value(sh *shard, o value.Object, cursor any) (next any) {
	if sh.frozenAt(o) != nil {
		c.Skipped = true
		return nil
	}
	return o.Defrag(&c.Mover, cursor)
}
