package keyspace

import (
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/expansion"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Compression is what a keyspace knows about its compressed values. Package server/compress decides when to compress,
// and does it through a Sweep. Lookups expand the values that are changed in place or read often.
//
// Neither step changes what a key holds. So no snapshot, watcher, index or feed hears of them, and they keep
// the record's access and epoch bits.
//
// It is safe for concurrent use.
type Compression struct {
	Codec     codec.Codec
	Expansion expansion.Policy

	turn      atomic.Uint64   // how many partitions the sweep has left behind
	positions []sweepPosition // by partition, and guarded by its lock
}

// Rounds is how often the sweep has passed all partitions. It grows by a fraction with each partition.
func (c *Compression) Rounds() float64 { return float64(c.turn.Load()) / float64(len(c.positions)) }

// Sweep takes part in the search for values to compress, which goes round and round. All Sweeps of a keyspace share one
// position. They finish a partition before they start the next, so that the slabs of its plain values become free as a
// whole. They never wait for a partition.
//
// The zero value is ready. For Next and TryLock, the owner of t holds its worker lock and has no partition locked.
type Sweep struct {
	// Visited is the number of records and buckets that the last call of Next has looked at.
	Visited int
	// Skipped says that a busy partition or a frozen value has been passed over since that call began.
	Skipped bool

	at   location // Next sets its partition, and Find the rest
	refs []offheap.Ref
}

type sweepPosition struct {
	table  int
	pos    uint64
	record int // within the bucket, which may hold a dozen large values
}

// sweepRecords is the most that one call of Next visits. That takes some ten microseconds.
const sweepRecords = 256

// Next visits the next records of one partition, until visit returns false or there have been enough. table is for
// Find.
func (s *Sweep) Next(t *Txn, visit func(table int, o value.Object) (more bool)) {
	c := &t.ks.Compression
	turn := c.turn.Load()
	s.at.part, s.Visited, s.Skipped = t.ks.partitions[turn%uint64(len(t.ks.partitions))], 0, false
	if !s.TryLock(t) {
		c.turn.CompareAndSwap(turn, turn+1)
		return
	}
	defer t.Unlock()
	if ended := s.advance(t, s.at.part, &c.positions[s.at.part.index], visit); ended {
		c.turn.CompareAndSwap(turn, turn+1)
	}
}

// advance does the work of Next in a locked partition, from position p on. It reports whether it has come to the end of
// the partition, and p is at the beginning again.
func (s *Sweep) advance(t *Txn, part *partition, p *sweepPosition, visit func(int, value.Object) bool) (ended bool) {
	s.at.part, s.Visited = part, 0
	for more := true; more && s.Visited < sweepRecords; {
		tb := t.ks.tableAt(part, p.table)
		if tb == nil {
			*p = sweepPosition{}
			return true
		}
		more = s.bucket(tb, p, visit)
	}
	return false
}

// bucket visits the rest of one bucket, and advances the position.
func (s *Sweep) bucket(tb *table, p *sweepPosition, visit func(int, value.Object) bool) (more bool) {
	part, next := s.at.part, uint64(0)
	s.refs, next = tb.d.Scan(part.heap, p.pos, s.refs[:0])
	for _, r := range s.refs {
		offheap.Prefetch(part.heap.Ptr(r))
	}
	for p.record < len(s.refs) {
		o := part.object(s.refs[p.record])
		p.record++
		s.Visited++
		if part.frozenAt(o) != nil { // the snapshot knows it by its blocks
			s.Skipped = true
		} else if !visit(p.table, o) {
			return false
		}
	}
	s.Visited++
	p.pos, p.record = next, 0
	if next == 0 {
		p.table++
	}
	return true
}

// lockTries is how often TryLock tries, which takes longer than a usual command holds a partition.
const lockTries = 200

// TryLock locks the partition that Next has visited, unless somebody holds it for longer. The caller unlocks t.
func (s *Sweep) TryLock(t *Txn) bool {
	for range lockTries {
		if t.Locks.TryLockOne(t.Locks.PartitionHash(s.at.part.index)) {
			return true
		}
	}
	s.Skipped = true
	return false
}

// Find looks a key up again after TryLock. The key, and even the table, may be another one by now. ok is false if it is
// absent or frozen.
func (s *Sweep) Find(t *Txn, table int, k Key) (o value.Object, ok bool) {
	l := &s.at
	l.tb = t.ks.tableAt(l.part, table)
	if l.tb == nil {
		return o, false
	}
	l.d = l.tb.d.For(k.Hash)
	if !l.d.Find(l.part.heap, k.Hash, k.B, &l.pos) {
		return o, false
	}
	return l.object(), l.part.frozenAt(l.object()) == nil
}

// Replace stores f, a frame of its flat form, in the place of the value of k that Find has just returned.
func (s *Sweep) Replace(t *Txn, k Key, f codec.Frame) {
	o := s.at.object()
	invariant.Assert(s.at.part.frozenAt(o) == nil, "compressing a frozen value")
	access := o.Rec.Access() // reshape counts as a use
	shape, stub := o.Compress(f)
	o.Class().Free(o)
	copy(s.at.reshape(t, k.B, shape), stub[:])
	s.at.object().Rec.SetAccess(access)
}
