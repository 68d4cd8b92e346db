package keyspace

import (
	"bytes"
	"math"
	"slices"

	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Compaction is one pass of defragmentation: it offers all tables, records and values to an
// offheap.Mover, a slice at a time, while commands and snapshots go on. The zero value is a pass
// that has not begun.
//
// A block may move whenever its partition is locked, because nobody keeps a Ref after unlocking a partition. The
// compaction itself remembers only positions and keys, and a snapshot's epoch bits move with the records. The exception
// is a frozen value: the snapshot identifies it by its address, so the compaction skips it.
//
// The pass covers the tables of Stagings too, because compression fragments their memory.
type Compaction struct {
	Mover offheap.Mover
	// KeysMoved and KeysStayed count the keys for which a block was moved, and for which none was. Only the first slice
	// of work on a large value counts.
	KeysMoved, KeysStayed int64
	// Skipped reports whether the pass met a frozen value.
	Skipped bool

	partitions []partitionCompaction // progress in each unfinished partition
	turn       int
}

// partitionCompaction is how far a pass has come in one partition.
type partitionCompaction struct {
	part  *partition
	table int // index of the current table, as passed to Keyspace.tableAt
	pos   uint64
	large []largeValue // values to finish before the table scan continues
}

// largeValue is a value that takes more than one Step to defragment.
type largeValue struct {
	table  int
	key    Key
	cursor any
}

// Step does one slice, of about budget blocks, and reports whether the pass is complete. The
// partitions take turns, so that a waiting command gets in between two slices. The owner of t
// holds its worker lock and has no partition locked.
func (c *Compaction) Step(t *Txn, budget int) (done bool) {
	t.Locks.LockPartition(c.nextPartition(t.ks).index)
	defer t.Unlock()
	return c.slice(t, budget)
}

// TryStep is like Step, but never waits for a slow command or for other worker locks. If a slow command holds the next
// partition, TryStep skips it for this round and reports stalled.
func (c *Compaction) TryStep(t *Txn, budget int) (done, stalled bool) {
	if t.Locks.LockPartitionUnlessStalled(c.nextPartition(t.ks).index).Exists() {
		return false, true
	}
	defer t.Unlock()
	return c.slice(t, budget), false
}

// PassHeld does a whole pass over the partitions that t has locked. Their owner is between two commands, and so keeps
// no Ref either.
func (c *Compaction) PassHeld(t *Txn) {
	for _, part := range t.ks.partitions {
		if t.Locks.Holds(part.index) {
			c.partitions = append(c.partitions, partitionCompaction{part: part})
		}
	}
	for len(c.partitions) > 0 {
		c.slice(t, math.MaxInt)
	}
}

// nextPartition advances to the next unfinished partition, round-robin, and returns it.
func (c *Compaction) nextPartition(ks *Keyspace) *partition {
	if len(c.partitions) == 0 {
		for _, part := range ks.partitions {
			c.partitions = append(c.partitions, partitionCompaction{part: part})
		}
	}
	c.turn = (c.turn + 1) % len(c.partitions)
	return c.partitions[c.turn].part
}

// slice defragments about budget blocks of the current partition, which t has locked. It reports
// whether the whole pass is complete.
func (c *Compaction) slice(t *Txn, budget int) (done bool) {
	s := &c.partitions[c.turn]
	c.Mover.Heap, c.Mover.Budget = s.part.heap, budget
	s.part.heap.TakeBack(budget)
	for ; !c.Mover.Spent(); c.Mover.Budget-- {
		if len(s.large) > 0 {
			c.resumeValue(t.ks, s)
			continue
		}
		var tb *table
		s.table, tb = t.ks.nextTable(s.part, nil, s.table)
		if tb == nil {
			s.part.heap.ReleaseKept() // up to 64 KB in each partition, which a small dataset notices
			c.partitions = slices.Delete(c.partitions, c.turn, c.turn+1)
			return len(c.partitions) == 0
		}
		c.resumeTable(s, tb)
	}
	return false
}

func (c *Compaction) resumeTable(s *partitionCompaction, tb *table) {
	m := &c.Mover
	s.part.use(tb.account)
	s.pos = tb.d.Defrag(m, s.pos, func(r offheap.Ref) offheap.Ref {
		before := m.Moved
		r = m.Move(r, offheap.Records)
		o := s.part.object(r)
		if cursor := c.value(s.part, o, nil); cursor != nil {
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

func (c *Compaction) resumeValue(ks *Keyspace, s *partitionCompaction) {
	last := len(s.large) - 1
	v := &s.large[last]
	l := location{part: s.part, tb: ks.tableAt(s.part, v.table)}
	if l.tb != nil && l.seek(v.key) { // a Staging may have ended meanwhile
		s.part.use(l.tb.account)
		v.cursor = c.value(s.part, l.object(), v.cursor)
		if v.cursor != nil {
			return
		}
	}
	s.large = s.large[:last]
}

// value defragments o from cursor on, and returns the next cursor, or nil when done. It skips a value that a snapshot
// has frozen.
func (c *Compaction) value(part *partition, o value.Object, cursor any) (next any) {
	if part.frozenAt(o) != nil {
		c.Skipped = true
		return nil
	}
	return o.Defrag(&c.Mover, cursor)
}
