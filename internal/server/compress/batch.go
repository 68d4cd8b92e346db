package compress

import (
	"bytes"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// batch compresses a few values in three steps. gather copies them out of one partition. encode compresses the copies
// and needs no lock. commit stores the compressed forms (frames) of the values that have not changed meanwhile.
//
// The zero value is ready. For the methods that take a Txn, its owner holds its worker lock and has no partition
// locked.
type batch struct {
	tally tally // counters since the last gather or expand began

	sweep keyspace.Sweep
	items []item
	// buf holds the items' keys, serialized values and frames. Slices of it stay valid when it is reallocated.
	buf     []byte
	scratch []byte
}

// tally says what a batch has found and done.
type tally struct {
	visited  int   // the number of records, buckets and nodes visited
	gathered int   // bytes of the selected values, uncompressed
	required int   // the part of gathered that needs work whatever it saves: foreign frames, and all that expand takes
	saved    int64 // bytes of memory freed
	stored   int   // values that were compressed, or that expand expanded
	rejected int   // values that did not shrink
	pending  bool  // some values were left for a later round
}

type item struct {
	table    int // for Sweep.Find
	key      keyspace.Key
	audience codec.Audience
	flat     []byte
	isNode   bool        // flat is one node of the value, and not its flat form
	frame    codec.Frame // frame.Body is nil if the value does not shrink
}

// selection says which uncompressed values a batch takes. For compressed ones, see batch.recompresses.
type selection struct {
	plain       bool   // false excludes all uncompressed values
	idleSeconds uint32 // for how long a value has to be unused
	urgent      bool   // include recently used values
	inUse       bool   // include even those in steady use
	// sparesNewest leaves the value of Txn.SweepFirst whole, because a command is about to use it.
	sparesNewest bool
	retry        bool // include values that failed to shrink before
}

// batchBytes is the uncompressed size of a batch. It takes about 100 µs to compress, which may delay a command.
const batchBytes = 8 << 10

// advance begins a new tally, and visits the next records until the batch is full or visit returns false.
func (b *batch) advance(t *keyspace.Txn, visit func(table int, o value.Object) (more bool)) {
	b.tally = tally{}
	b.sweep.Next(t, func(table int, o value.Object) bool {
		return visit(table, o) && b.tally.gathered < batchBytes
	})
	b.tally.visited += b.sweep.Visited
	b.tally.pending = b.tally.pending || b.sweep.Skipped
}

// expand decompresses the next batch of compressed values, as far as free memory allows.
func (b *batch) expand(t *keyspace.Txn) {
	policy := &t.Keyspace().Compression.Expansion
	b.advance(t, func(_ int, o value.Object) bool {
		if chain := o.Nodes(); chain != nil {
			return b.expandNode(t, chain)
		}
		if o.Compressed() && b.sweep.Share.Room.Ample(o.Frame()) {
			b.tally.gathered += o.Frame().Length
			b.tally.stored++
			policy.Expand(o)
		}
		return true
	})
	b.tally.required = b.tally.gathered
}

// gather copies the next values that s selects.
func (b *batch) gather(t *keyspace.Txn, s selection) {
	b.items, b.buf = b.items[:0], b.buf[:0]
	b.advance(t, func(table int, o value.Object) bool {
		if (table != keyspace.NewestTable || !s.sparesNewest) && b.selects(t, s, table, o) {
			b.add(t, table, o)
			return true
		}
		if chain := o.Nodes(); chain != nil && !o.Compressible(false) {
			return b.gatherNode(t, s, table, o, chain)
		}
		return true
	})
}

// selects reports whether o should be compressed as a whole.
func (b *batch) selects(t *keyspace.Txn, s selection, table int, o value.Object) bool {
	switch {
	case o.Compressed():
		return b.recompresses(t, o.Frame(), b.sweep.Audience(t, table, o))
	case !s.plain, b.sweep.Frozen, o.Rec.Residency() == dict.Incompressible && !s.retry, !o.Compressible(false):
		return false
	}
	return b.isSpare(t, s, o)
}

// recompresses reports whether f, a frame of a value with that audience, should be replaced. Without its dictionary a
// foreign frame may grow a lot, so it waits for free memory.
func (b *batch) recompresses(t *keyspace.Txn, f codec.Frame, a codec.Audience) bool {
	c := &t.Keyspace().Compression
	if !c.Codec.Foreign(f, a) {
		return c.Codec.Outdated(f, a)
	}
	if !c.Expansion.Fits(&b.sweep.Share.Room, f, false) {
		b.tally.pending = true
		return false
	}
	b.tally.required += f.Length
	return true
}

// isSpare reports whether o is used little enough for s. If not, it notes that there is work for a later round.
func (b *batch) isSpare(t *keyspace.Txn, s selection, o value.Object) bool {
	access, policy := t.Access(), &t.Keyspace().Compression.Expansion
	spare := s.urgent || access.Unused(o.Rec, s.idleSeconds) || access.RarelyUsed(o.Rec)
	if spare && !s.inUse && policy.Marked(keyspace.KeyOf(o.Rec.Key()).Hash) {
		spare = access.SeesReads() && access.Unused(o.Rec, policy.Window())
	}
	b.tally.pending = b.tally.pending || !spare
	return spare
}

func (b *batch) add(t *keyspace.Txn, table int, o value.Object) {
	start, ok := len(b.buf), false
	b.buf, ok = o.AppendFlat(b.buf)
	if !ok {
		o.Rec.SetResidency(dict.Incompressible)
		return
	}
	b.addItem(t, item{table: table, flat: b.buf[start:]}, o)
}

// addItem completes an item with the key and the audience of o, and adds it.
func (b *batch) addItem(t *keyspace.Txn, it item, o value.Object) {
	it.key, it.audience = keyspace.KeyOf(b.keep(o.Rec.Key())), b.sweep.Audience(t, it.table, o)
	b.items = append(b.items, it)
	b.tally.gathered += len(it.flat)
}

// keep returns a copy of p that is valid until the next gather.
func (b *batch) keep(p []byte) []byte {
	b.buf = append(b.buf, p...)
	return b.buf[len(b.buf)-len(p):]
}

// encode compresses the values, and calls between after each. The caller keeps e until commit has returned.
func (b *batch) encode(e *codec.Encoder, between func()) {
	for i := range b.items {
		if f, ok := e.Encode(b.items[i].audience, b.items[i].flat); ok {
			f.Body = b.keep(f.Body)
			b.items[i].frame = f
		}
		between()
	}
}

// commit stores the frames, and marks the values that did not shrink.
func (b *batch) commit(t *keyspace.Txn) {
	if !b.sweep.TryLock(t) {
		b.tally.pending = true
		return
	}
	defer t.Unlock()
	for i := range b.items {
		it := &b.items[i]
		o, found := b.sweep.Find(t, it.table, it.key)
		if !found || !b.commitItem(t, it, o) {
			b.tally.pending = true
		}
	}
}

// commitItem stores and counts the result for an item, whose key now holds o. It returns false if the value has changed
// since gather.
func (b *batch) commitItem(t *keyspace.Txn, it *item, o value.Object) bool {
	commit, before := b.commitValue, o.Heap.Used()
	if it.isNode {
		commit = b.commitNode
	}
	if !commit(t, it, o) {
		return false
	}
	if it.frame.Body != nil {
		b.tally.stored++
	} else {
		b.tally.rejected++
	}
	b.tally.saved += before - o.Heap.Used()
	return true
}

// commitValue replaces o with the item's compressed form, or marks o as incompressible if it did not shrink. It returns
// false if o has changed.
func (b *batch) commitValue(t *keyspace.Txn, it *item, o value.Object) bool {
	switch {
	case b.sweep.Frozen, !b.holds(o, it.flat):
		return false
	case it.frame.Body != nil:
		b.sweep.Replace(t, it.key, it.frame)
		return true
	case o.Compressed(): // decompress o, so that its old dictionary can be freed
		t.Keyspace().Compression.Expansion.Expand(o)
	}
	o.Rec.SetResidency(dict.Incompressible)
	return true
}

// holds reports whether o still serializes to flat. If so, the compressed copy is valid, whatever has happened to the
// key since gather.
func (b *batch) holds(o value.Object, flat []byte) bool {
	if !o.Compressed() && !o.Compressible(false) {
		return false
	}
	var ok bool
	b.scratch, ok = o.AppendFlat(b.scratch[:0])
	return ok && bytes.Equal(b.scratch, flat)
}
