package compress

import (
	"bytes"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// batch compresses a few values in three steps. gather copies them out of one partition. encode compresses the copies
// and needs no lock. commit stores the frames of the values that have not changed meanwhile.
//
// The zero value is ready. For the methods that take a Txn, its owner holds its worker lock and has no partition
// locked.
type batch struct {
	tally tally // of the steps since the last gather or expand began

	sweep   keyspace.Sweep
	items   []item
	buf     []byte // holds the keys, flat forms and frames; what it has outgrown stays valid
	scratch []byte
}

// tally says what a batch has found and done.
type tally struct {
	visited  int   // records and buckets
	gathered int   // bytes of flat forms
	encoded  int   // the same after encode
	saved    int64 // bytes of memory
	stored   int   // values that were compressed, or that expand expanded
	rejected int   // values that did not shrink
	pending  bool  // something has to wait for a later round
}

type item struct {
	table int // for Sweep.Find
	key   keyspace.Key
	flat  []byte
	frame codec.Frame // without a body if the value does not shrink
}

// selection says which plain values a batch takes. It also takes the frames that the codec calls outdated.
type selection struct {
	plain       bool   // without this it takes none
	idleSeconds uint32 // for how long a value has to be unused
	urgent      bool   // those in use are taken too, unless they are protected
	retry       bool   // those that did not shrink before are taken too
}

// batchBytes take about 100 µs to compress. A command may have to wait for that.
const batchBytes = 8 << 10

// advance begins a new tally, and visits the next records until the batch is full.
func (b *batch) advance(t *keyspace.Txn, visit func(table int, o value.Object)) {
	b.tally = tally{}
	b.sweep.Next(t, func(table int, o value.Object) bool {
		visit(table, o)
		return b.tally.gathered < batchBytes
	})
	b.tally.visited = b.sweep.Visited
	b.tally.pending = b.tally.pending || b.sweep.Skipped
}

// expand makes the next compressed values plain, as far as there is room.
func (b *batch) expand(t *keyspace.Txn) {
	b.advance(t, func(_ int, o value.Object) {
		if !o.Compressed() {
			return
		}
		length := o.Frame().Length
		if t.Keyspace().Compression.Expansion.ExpandIfRoom(o) {
			b.tally.gathered += length
			b.tally.stored++
		}
	})
}

// gather copies the next values that s selects.
func (b *batch) gather(t *keyspace.Txn, s selection) {
	b.items, b.buf = b.items[:0], b.buf[:0]
	b.advance(t, func(table int, o value.Object) {
		if b.selects(t, s, o) {
			b.add(table, o)
		}
	})
}

func (b *batch) selects(t *keyspace.Txn, s selection, o value.Object) bool {
	c := &t.Keyspace().Compression
	switch {
	case o.Compressed():
		return c.Codec.Outdated(o.Frame())
	case !s.plain, o.Rec.Residency() == dict.Incompressible && !s.retry, !o.Compressible():
		return false
	}
	unused := t.Access().Unused(o.Rec, s.idleSeconds)
	if unused && t.Access().SeesReads() {
		return true
	}
	mayBeInUse := s.urgent || unused || t.Access().RarelyUsed(o.Rec)
	if mayBeInUse && !c.Expansion.Protected(keyspace.KeyOf(o.Rec.Key()).Hash) {
		return true
	}
	b.tally.pending = true
	return false
}

func (b *batch) add(table int, o value.Object) {
	start, ok := len(b.buf), false
	b.buf, ok = o.AppendFlat(b.buf)
	if !ok {
		o.Rec.SetResidency(dict.Incompressible)
		return
	}
	flat := b.buf[start:]
	b.items = append(b.items, item{table: table, key: keyspace.KeyOf(b.keep(o.Rec.Key())), flat: flat})
	b.tally.gathered += len(flat)
}

// keep returns a copy of p that is valid until the next gather.
func (b *batch) keep(p []byte) []byte {
	b.buf = append(b.buf, p...)
	return b.buf[len(b.buf)-len(p):]
}

// encode compresses the values. The caller keeps e until commit has returned.
func (b *batch) encode(e *codec.Encoder) {
	b.tally.encoded = b.tally.gathered
	for i := range b.items {
		if f, ok := e.Encode(b.items[i].flat); ok {
			f.Body = b.keep(f.Body)
			b.items[i].frame = f
			b.tally.encoded -= f.Length - len(f.Body)
		}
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
		if o, found := b.sweep.Find(t, it.table, it.key); found && b.holds(o, it.flat) {
			b.store(t, it, o)
		} else {
			b.tally.pending = true
		}
	}
}

// holds reports whether o has that flat form. It then does not matter what has happened to its key in between.
func (b *batch) holds(o value.Object, flat []byte) bool {
	if !o.Compressed() && !o.Compressible() {
		return false
	}
	var ok bool
	b.scratch, ok = o.AppendFlat(b.scratch[:0])
	return ok && bytes.Equal(b.scratch, flat)
}

// store applies the outcome of an item to its value o.
func (b *batch) store(t *keyspace.Txn, it *item, o value.Object) {
	before := o.Heap.Used()
	if it.frame.Body != nil {
		b.sweep.Replace(t, it.key, it.frame)
		b.tally.stored++
	} else {
		if o.Compressed() { // so that its old dictionary can go
			t.Keyspace().Compression.Expansion.Expand(o)
		}
		o.Rec.SetResidency(dict.Incompressible)
		b.tally.rejected++
	}
	b.tally.saved += before - o.Heap.Used()
}
