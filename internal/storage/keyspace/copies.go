package keyspace

import (
	"cmp"
	"math"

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
	Keys  []Key // their partitions are locked
	Edits bool  // it may change a string in place
	// Parts is how many parts of each large value it may change, up to AllParts. A part is an element of a table, or a
	// node or the like of an ordered value. With 0, all of them count.
	Parts int

	Removal Removal // replaces Parts for a table, unless it is nil
	Argv    [][]byte
}

// AllParts is more parts than a value has.
const AllParts = math.MaxInt32

// Removal returns how many elements a command line removes from o, a value with a table, if it has the right type.
type Removal func(o value.Object, argv [][]byte) int

// copied returns about how many bytes w copies of o, which takes size bytes.
func (w *Write) copied(o value.Object, size int64) int64 {
	class, parts := o.Class(), cmp.Or(w.Parts, AllParts)
	part := size
	switch {
	case size < pinFrom:
	case class.PartSize != nil:
		part = int64(class.PartSize(o))
	case class.Freeze != nil:
		part = size / int64(max(class.Effort(o), 1))
	case o.Table() != nil:
		part = int64(o.Table().LargestBlock()) // not the average, since a few elements may have most of the bytes
		if w.Removal != nil {
			parts = max(w.Removal(o, w.Argv), 0)
		}
	}
	if int64(parts) >= size/max(part, 1) {
		return size
	}
	return part * int64(parts)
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
	size := int64(o.Rec.Size() + o.Class().Outside(o))
	if size < memory.FreeDataBytes {
		return size
	}
	if c.counted == nil {
		c.counted = map[countedKey]int64{}
	}
	cost := min(w.copied(o, size), size-c.counted[k])
	c.counted[k] += cost
	return cost
}

// SnapshotCopies returns about how many bytes w is going to copy for a snapshot. It is for a write that cannot wait,
// and so hands nothing to the walker.
func (t *Txn) SnapshotCopies(w Write) int64 {
	c := Copies{Allowed: math.MaxInt64}
	c.Add(t, w)
	return c.ForSnapshot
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
