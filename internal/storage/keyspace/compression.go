package keyspace

import (
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/expansion"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Compression is what a keyspace knows about its compressed values. Package server/compress decides when to compress,
// and does it through a Sweep. Lookups expand the values that are changed in place or read often.
//
// Compressing and expanding do not change a key's content. So no snapshot, watcher, index or feed is notified, and the
// record keeps its access and epoch bits.
//
// It is safe for concurrent use.
type Compression struct {
	value.CompressedValues
	Expansion expansion.Policy
	// Always is for tests. Each Txn compresses the values that it has changed, before it unlocks them. Set it before
	// the keyspace is in use.
	Always bool

	nodes nodecodec.Shared
}

// nodePolicy implements nodecodec.Policy.
type nodePolicy struct{ ks *Keyspace }

func (p nodePolicy) AdmitNode(h *offheap.Heap, f codec.Frame, uses *codec.ReadCount, edit bool) bool {
	return p.ks.Compression.Expansion.AdmitNode(&p.ks.shareOfHeap(h).Room, f, uses, edit)
}

// sweepState is the position of the Sweeps of one Share.
type sweepState struct {
	unfinished atomic.Bool     // the sweep is in the middle of a long value; see Sweep.Again
	turn       atomic.Uint64   // number of partitions that the sweep has finished or skipped, over all rounds
	positions  []sweepPosition // sweep position in each partition, guarded by that partition's lock
}

// Rounds is how often the sweep of s has passed all partitions. It grows by a fraction with each partition.
func (s *Share) Rounds() float64 {
	return float64(s.sweep.turn.Load()) / float64(len(s.sweep.positions))
}

// Sweep is one worker's handle on the continuous scan for values to compress. All Sweeps of a Share have one
// position. They finish a partition before they start the next, so that whole slabs of uncompressed values become free.
// They wait for a partition only in the middle of a long value, and never for a slow command.
//
// Set Share before use. For Next and TryLock, the owner of t holds its worker lock and has no partition locked.
type Sweep struct {
	// Share has the keys that Next visits.
	Share *Share
	// Visited is the number of records and buckets that the last call of Next has looked at.
	Visited int
	// Skipped reports whether a busy partition or a frozen value has been skipped since the last call of Next began.
	Skipped bool
	// Frozen reports whether a snapshot is saving the value that Next visits or Find has returned. Only the nodes of
	// such a value may be compressed, because the snapshot identifies the value by its address.
	Frozen bool

	at         location // current record; Next sets the partition and table, and Find the other fields
	refs       []offheap.Ref
	again      bool // see Again
	wantsNodes bool // visit the frozen values that have nodes
}

type sweepPosition struct {
	table  int
	pos    uint64
	record int // index of the next record in the bucket, which may hold a dozen large values
}

// sweepRecords limits the records and buckets that one call of Next visits, to about ten microseconds of work.
const sweepRecords = 256

// Next visits the next records of one partition, until visit returns false or about sweepRecords have been visited.
// visit gets the table's index, with which Find can look the key up again.
func (s *Sweep) Next(t *Txn, visit func(table int, o value.Object) (more bool)) {
	s.Visited, s.Skipped, s.Frozen = 0, false, false
	s.again, s.wantsNodes = false, true
	if t.newest.visit {
		s.visitNewest(t, visit)
		return
	}
	c := &s.Share.sweep
	turn := c.turn.Load()
	s.at.part = t.ks.partitions[turn%uint64(len(t.ks.partitions))]
	if !s.TryLock(t) {
		c.unfinished.Store(false)
		c.turn.CompareAndSwap(turn, turn+1)
		return
	}
	defer t.Unlock()
	if ended := s.advance(t, s.at.part, s.Share, &c.positions[s.at.part.index], visit); ended {
		c.turn.CompareAndSwap(turn, turn+1)
	}
	c.unfinished.Store(s.again)
}

// Again makes the sweep return to the present record, which needs more than one visit. Only the visit function of Next
// may call it, and must then return false.
func (s *Sweep) Again() { s.again = true }

// advance visits the next records of a locked partition, from position p on. It reports whether it has reached the end
// of the partition, in which case it resets p. Unless only is nil, the records are those of that Share.
func (s *Sweep) advance(
	t *Txn, part *partition, only *Share, p *sweepPosition, visit func(int, value.Object) bool,
) (ended bool) {
	s.at.part, s.Visited = part, 0
	for more := true; more && s.Visited < sweepRecords; {
		var tb *table
		p.table, tb = t.ks.nextTable(part, only, p.table)
		if tb == nil {
			*p = sweepPosition{}
			return true
		}
		t.use(part, tb.account)
		more = s.bucket(tb, p, visit)
	}
	return false
}

// bucket visits the rest of one bucket, and advances the position.
func (s *Sweep) bucket(tb *table, p *sweepPosition, visit func(int, value.Object) bool) (more bool) {
	part, next := s.at.part, uint64(0)
	s.at.tb = tb
	s.refs, next = tb.d.Scan(part.heap, p.pos, s.refs[:0])
	for _, r := range s.refs {
		offheap.Prefetch(part.heap.Ptr(r))
	}
	for p.record < len(s.refs) {
		o := part.object(s.refs[p.record])
		p.record++
		s.Visited++
		s.Frozen = part.frozenAt(o) != nil
		s.Skipped = s.Skipped || s.Frozen
		visible := !s.Frozen || s.wantsNodes && o.Class().Nodes != nil
		if visible && !visit(p.table, o) {
			if s.again {
				p.record--
			}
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

// lockTries is the number of attempts that TryLock makes. Together they last longer than a typical command holds a
// partition.
const lockTries = 200

// TryLock spins briefly to lock the partition that Next has visited, and reports whether it succeeded. If so, the
// caller must unlock t.
func (s *Sweep) TryLock(t *Txn) bool {
	for range lockTries {
		if t.Locks.TryLockOne(t.Locks.PartitionHash(s.at.part.index)) {
			return true
		}
	}
	// One queue may be all that there is to compress. Skipping it would look as if compression could not help.
	if s.Share.sweep.unfinished.Load() && !t.Locks.LockPartitionUnlessStalled(s.at.part.index).Exists() {
		return true
	}
	s.Skipped = true
	return false
}

// Find looks a key up again after TryLock. Its value, and even the table, may have been replaced since Next. ok is
// false if the key is absent.
func (s *Sweep) Find(t *Txn, table int, k Key) (o value.Object, ok bool) {
	if table == NewestTable {
		return s.findNewest(t)
	}
	s.at.tb = t.ks.tableAt(s.at.part, table)
	if s.at.tb != nil {
		t.use(s.at.part, s.at.tb.account)
	}
	return s.seek(k)
}

func (s *Sweep) seek(k Key) (o value.Object, ok bool) {
	if s.at.tb == nil || !s.at.seek(k) {
		return o, false
	}
	s.Frozen = s.at.part.frozenAt(s.at.object()) != nil
	return s.at.object(), true
}

// Replace replaces the value of k, which Find has just returned, with f, its compressed form.
func (s *Sweep) Replace(t *Txn, k Key, f codec.Frame) { s.at.compress(t, k, f) }

// compress replaces the value at l with f, its compressed form.
func (l *location) compress(t *Txn, k Key, f codec.Frame) {
	o := l.object()
	invariant.Assert(l.part.frozenAt(o) == nil, "compressing a frozen value")
	access := o.Rec.Access() // restored below, because reshape updates the access bits
	shape, stub := o.Compress(f)
	o.Class().Free(o)
	copy(l.reshape(t, k.B, shape), stub[:])
	l.object().Rec.SetAccess(access)
}
