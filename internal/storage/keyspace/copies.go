package keyspace

import (
	"sigrun/internal/base/event"
	"sigrun/internal/ds/dict"
	"sigrun/internal/memory"
	"sigrun/internal/storage/value"
)

// A write copies what a snapshot has yet to save. Between two writes the walker can catch up, but not within one
// command or transaction, which keeps it out of their partitions. A small request can thus ask for a second copy of all
// data. So a write that would copy much first hands its values to the walker, a part at a time, and waits without any
// lock until they are saved. That changes nothing in the snapshot, which may save any record at any time.

// Copies adds up what some writes are going to copy.
type Copies struct {
	// Allowed is how many bytes the writes may copy for a snapshot. About Step bytes of the values beyond that go to
	// its walker at once.
	Allowed, Step int64

	ForSnapshot int64
	ForReaders  int64 // strings that replies or the feed have pinned

	counted map[countedKey]int64 // for large values, so that none counts more than its size
}

type countedKey struct {
	db   int
	hash uint64
}

// Write describes a command to Copies.Add.
type Write struct {
	Keys    []Key // their partitions are locked
	Argv    [][]byte
	Edits   bool    // it may change a string in place
	Removal Removal // nil if it names each element that it changes
}

// Removal returns how many elements a command line removes from o, a value with a table, if it has the right type.
type Removal func(o value.Object, argv [][]byte) int

// elements returns about how many elements of o the write changes.
func (w *Write) elements(o value.Object) int {
	if w.Removal != nil {
		return min(max(w.Removal(o, w.Argv), 0), o.Table().Len())
	}
	return len(w.Argv) / len(w.Keys)
}

// TooMuch reports whether the writes have to wait for Keyspace.SnapshotProgress.
func (c *Copies) TooMuch() bool { return c.ForSnapshot > c.Allowed }

// Done reports whether further calls of Add would make no difference.
func (c *Copies) Done() bool { return c.ForSnapshot > c.Allowed+c.Step }

// Add counts a write to the selected database of t.
func (c *Copies) Add(t *Txn, w Write) {
	var l location
	for _, k := range w.Keys {
		l.part, l.tb = t.locate(k)
		if c.Done() || !l.seek(k) {
			continue
		}
		o := l.object()
		unsaved := l.tb.snapshot != nil && l.tb.snapshot.needs(o.Rec)
		sum := &c.ForSnapshot
		switch {
		case !isLongText(o):
			if !unsaved && l.part.frozenAt(o) == nil {
				continue
			}
		case !w.Edits, !unsaved && !IsPinned(o):
			continue
		case !unsaved && t.ks.frozenTexts.Load() == 0:
			sum = &c.ForReaders
		}
		*sum += c.cost(countedKey{t.db, k.Hash}, o, &w)
		if c.TooMuch() {
			l.part.preserve(l.tb, o)
		}
	}
}

// cost returns how much more of o w may copy.
func (c *Copies) cost(k countedKey, o value.Object, w *Write) int64 {
	class := o.Class()
	size := int64(o.Rec.Size() + class.Outside(o))
	cost := size
	switch {
	case size < memory.FreeDataBytes:
		return size
	case size < pinFrom:
	case class.Freeze != nil:
		cost = min(size/int64(max(class.Effort(o), 1)), pinFrom)
	case o.Table() != nil:
		cost = size / int64(max(o.Table().Len(), 1)) * int64(w.elements(o))
	}
	if c.counted == nil {
		c.counted = map[countedKey]int64{}
	}
	cost = min(cost, size-c.counted[k])
	c.counted[k] += cost
	return cost
}

// isLongText reports whether o is a string that a snapshot pins.
func isLongText(o value.Object) bool {
	return o.Rec.Kind() == dict.KindBlob && !o.Rec.HasStub() && o.StringLen() >= pinFrom
}

// IsPinned reports whether o is a string that a snapshot, a reply or the feed still needs as it is.
func IsPinned(o value.Object) bool {
	if o.Rec.Kind() != dict.KindBlob || o.Rec.HasStub() {
		return false
	}
	block, _ := o.Blob()
	return o.Heap.Pinned(block)
}

// SnapshotProgress returns an event that fires when the running snapshot has saved what writers have given it, or has
// ended. Call it before Copies.Add.
func (ks *Keyspace) SnapshotProgress() event.Event { return ks.snapshotProgress.Next() }
