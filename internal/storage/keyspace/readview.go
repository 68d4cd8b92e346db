package keyspace

import (
	"iter"
	"math"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/ds/tagindex"
	"sigrun/internal/storage/value"
)

// ReadView lets a query read the tagged values of one database (see value.Class.Tags) as they were at one instant,
// although it locks only one partition at a time, and may pause. This is snapshot isolation by before-images: a writer
// announces each value before changing it, and the query copies what it needs. A key that was never announced is
// unchanged.
//
// A ReadView keeps the tables that the database had when the view was opened, so SWAPDB does not affect it. After a
// flush it reads the discarded tables, whose values are announced as they are freed.
type ReadView struct {
	t        *Txn
	tables   []*table // the database's table in each partition
	hidden   *hashslot.SlotSet
	horizon  func() clock.UnixMilli // see Expiry.Horizon; always returns the same time
	listener Listener
	atomic   bool       // t has locked all partitions, so nothing can change
	locked   *partition // the partition that the view has locked, or nil
}

// Listener keeps the before-images for a ReadView.
type Listener interface {
	// Changing announces that a key is about to change. Only the first call for a key describes it as of the opening of
	// the view: it had the value o, or no tagged value if ok is false.
	//
	// Writers call it concurrently, with the key's partition locked, and even shortly after ReadView.End.
	// The arguments are valid only during the call.
	Changing(key []byte, o value.Object, ok bool)
}

// NewReadView opens a view of t's database as it is now. The caller holds its worker lock, and has locked all
// partitions or none. It must call End, and until then lock partitions only through the ReadView.
func (t *Txn) NewReadView(l Listener) *ReadView {
	in := &ReadView{t: t, hidden: t.ks.hidden, listener: l, atomic: t.Locks.All()}
	in.horizon = t.horizonAtFirstUse()
	in.tables = make([]*table, len(t.ks.partitions))
	for i, part := range t.ks.partitions {
		if isFar := t.db >= len(part.tables); isFar {
			in.lock(part)
		}
		in.tables[i] = part.selected(t)
	}
	in.Unlock()
	if !in.atomic {
		t.ks.readViews.Add(in)
	}
	in.horizon()
	return in
}

// horizonAtFirstUse returns a function that gives a ReadView's expiry cutoff, which is fixed at the first call. The
// time must be taken after the view is registered, or a key could expire unannounced in between. A writer may need the
// time even before the query does.
func (t *Txn) horizonAtFirstUse() func() clock.UnixMilli {
	own := t.Expiry().Horizon()
	if t.Locks.All() || own == math.MinInt64 {
		return func() clock.UnixMilli { return own }
	}
	return sync.OnceValue(func() clock.UnixMilli { return max(own, t.ks.Time.millis.Load()) })
}

// End closes the view: it unlocks any partition that the view has locked, and unregisters the Listener. It needs no
// worker lock.
func (in *ReadView) End() {
	in.Unlock()
	in.t.ks.readViews.Remove(in)
}

func (in *ReadView) lock(part *partition) {
	if in.locked != part && !in.atomic {
		in.Unlock()
		in.t.Locks.LockPartition(part.index)
		in.locked = part
	}
}

// Unlock unlocks the partition that Lookup or Candidates has locked, if any. Values returned by Lookup become invalid.
func (in *ReadView) Unlock() {
	if in.locked != nil {
		in.locked = nil
		in.t.Unlock()
	}
}

// Lookup locks the partition of key in place of any other, and returns the key's current value. ok is true if the value
// has tags, and was neither hidden nor expired when the view was opened. If the key has been announced to the Listener,
// use its before-image instead of this result.
func (in *ReadView) Lookup(key string) (o value.Object, ok bool) {
	t := in.t
	t.buf = append(t.buf[:0], key...)
	k := KeyOf(t.buf)
	part := t.ks.partitionOf(k.Hash)
	in.lock(part)
	o, ok = part.lookup(in.tables[part.index], k)
	return o, ok && o.HasTags() && in.shows(o)
}

func (in *ReadView) shows(o value.Object) bool {
	expired := o.Rec.HasExpiry() && o.Rec.Expiry() < in.horizon()
	hidden := in.hidden != nil && in.hidden.Has(hashslot.Slot(o.Rec.Key()))
	return !expired && !hidden
}

// Candidates yields the keys that tagindex.Index.Candidates finds, partition by partition. It may miss those
// that have been announced. The body of the loop may call Lookup and Unlock.
func (in *ReadView) Candidates(clauses [][]uint64) iter.Seq[string] {
	return func(yield func(key string) bool) {
		defer in.Unlock()
		for i, part := range in.t.ks.partitions {
			visit := func(key string) (more bool) {
				more = yield(key)
				if more {
					in.lock(part)
				}
				return more
			}
			in.lock(part)
			if index := in.tables[i].tags; index != nil && !index.Candidates(clauses, visit) {
				return
			}
		}
	}
}

// earlierReadViews returns the read views that must not see the changes of t.
//
// The list is read once while t holds its partitions, so that a view sees all of t's changes or none. A view that opens
// later has to wait for those partitions, and then finds all changes made.
func (t *Txn) earlierReadViews() []*ReadView {
	if !t.knowsReadViews {
		t.readViews, t.knowsReadViews = t.ks.readViews.Load(), true
	}
	return t.readViews
}

// announce tells the read views that cover table tb that o is about to change.
func announce(to []*ReadView, part *partition, tb *table, o value.Object) {
	for _, in := range to {
		if in.tables[part.index] == tb && o.HasTags() {
			in.listener.Changing(o.Rec.Key(), o, in.shows(o))
		}
	}
}

// announceNew tells the read views that cover l's table that key is getting a new value with tags.
func (l *location) announceNew(t *Txn, key []byte) {
	for _, in := range t.earlierReadViews() {
		if in.tables[l.part.index] == l.tb {
			in.listener.Changing(key, value.Object{}, false)
		}
	}
}

// Each table indexes its own keys by their tags (value.Class.Tags). The index therefore needs no
// lock of its own, and goes with its table through flushes, swaps and full syncs.

// tag updates tb's tag index for o, a value in tb.
func (tb *table) tag(o value.Object) {
	if tb.tags == nil {
		tb.tags = tagindex.New()
	}
	tb.setTags(o.Rec.Key(), o.Class().Tags(o))
}

func (tb *table) setTags(key []byte, tags []uint64) {
	before := tb.tags.Size()
	tb.tags.Set(key, tags)
	tb.charge(int64(tb.tags.Size() - before))
}
