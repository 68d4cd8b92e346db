package search

import (
	"math"
	"slices"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// backfill indexes the keys that are older than an index or than some of its fields, or for which a load had no memory.
// The background worker advances it, and so may whoever has locked all partitions.
type backfill struct {
	index *Index
	scan  atomic.Pointer[scan] // nil unless one is running
}

// scan is one pass of a backfill over the database.
type scan struct {
	pass           keyspace.FullCursor
	completeFields int                      // so many of the first fields do not depend on it
	done           atomic.Uint64            // the bits of a float: the share of the keys that it has seen
	halt           atomic.Pointer[shortage] // nil unless the last attempt lacked memory

	hasShare bool         // a client has asked for it, so it gets Memory.backfillShare
	grown    atomic.Int64 // the bytes that it has added to the index
}

// shortage is why a scan has halted.
type shortage struct {
	key    string // of the document that did not fit
	needed int64  // the scan goes on once it may keep so many bytes
}

// newShortage notes that the document of a key exceeds a limit. The next attempt waits for noticeably more, because
// looking at a document takes time.
func newShortage(key []byte, limit index.MemoryLimit) *shortage {
	return &shortage{string(key), max(limit.Kept, 0) + max(limit.Kept/8, minReserve)}
}

// limit is that for the next document.
func (sc *scan) limit(m Memory) index.MemoryLimit {
	limit := m.backfillLimit()
	if sc.hasShare {
		shareLeft := m.backfillShare() - max(sc.grown.Load(), 0)
		limit.Kept = max(limit.Kept, min(shareLeft, m.Spare()))
	}
	return limit
}

// halted returns what keeps a scan, which may be nil, from going on.
func (sc *scan) halted(memory func() Memory) *shortage {
	if sc == nil {
		return nil
	}
	if why := sc.halt.Load(); why != nil && sc.limit(memory()).Kept < why.needed {
		return why
	}
	return nil
}

func (b *backfill) running() bool { return b.scan.Load() != nil }

// maxInlineKeys is the size of a database that is scanned at once.
const maxInlineKeys = 256

// start begins a scan for the fields behind the first completeFields. It takes the place of a running one.
func (b *backfill) start(t *keyspace.Txn, completeFields int) {
	ix := b.index
	if ix.service.loading || ix.Health.Disabled() {
		return
	}
	isNew := func(f *schema.Field) bool { return f != nil && f.Number >= completeFields }
	if slices.ContainsFunc(ix.Schema().Filter.Inputs, isNew) {
		completeFields = 0 // the filter may admit other documents now
	}
	if running := b.scan.Load(); running != nil {
		completeFields = min(completeFields, running.completeFields)
	}
	ix.Lock()
	if ix.deferred.clear() {
		completeFields = 0 // the scan takes over the documents that are missing
	}
	ix.Unlock()

	b.scan.Store(&scan{completeFields: completeFields, hasShare: true})
	if t.Database().Len() <= maxInlineKeys {
		b.finish(t)
	}
}

// finish scans to the end, or until memory is short. t has locked all partitions and selected the index's database.
func (b *backfill) finish(t *keyspace.Txn) {
	invariant.Assert(t.Locks.All() && t.DB() == b.index.db, "a scan is finished without its partitions or its database")
	for b.step(t) {
	}
}

// step scans a few keys and reports whether it can go on.
func (b *backfill) step(t *keyspace.Txn) (more bool) {
	ix, s := b.index, b.index.service
	sc := b.scan.Load()
	if sc != nil && ix.Health.Disabled() {
		b.scan.Store(nil)
		s.backfillStopped.Fire() // they get its error
		return false
	}
	if sc == nil {
		return false
	}
	if sc.halted(s.Memory) != nil {
		s.backfillStopped.Fire() // a query may have come while there was memory for a moment
		return false
	}

	sc.halt.Store(nil)
	before := sc.pass
	fits := true
	done := sc.pass.Next(t, func(o value.Object) {
		if fits && ix.Schema().Covers(o.Rec.Key()) {
			fits = b.put(t, sc, o)
		}
	})
	if !fits {
		sc.pass = before
		s.backfillStopped.Fire()
		return false
	}

	sc.done.Store(math.Float64bits(done))
	if done == 1 && b.scan.CompareAndSwap(sc, nil) {
		s.backfillStopped.Fire()
	}
	return done < 1
}

// put indexes o, or halts the scan. The key's partition is locked, so a later change of the key finds the halt.
func (b *backfill) put(t *keyspace.Txn, sc *scan, o value.Object) (fits bool) {
	ix, s := b.index, b.index.service
	memory, began := s.Memory(), s.Clock.Mono()
	limit := sc.limit(memory)
	if int64(o.ColdLength()) <= max(limit.Kept, 0) {
		o = ix.recall(t, o)
	} else if document.Is(o, ix.Schema().JSON) {
		sc.halt.Store(newShortage(o.Rec.Key(), limit))
		return false
	}
	grown, fits := ix.lockAndTryPut(o, t.Now(), limit, memory)
	ix.Usage.Nanos.Add(s.Clock.Mono() - began)
	sc.grown.Add(grown)
	if !fits {
		sc.halt.Store(newShortage(o.Rec.Key(), limit))
	}
	return fits
}

// changed lets the scan go on if it has halted at the key.
func (b *backfill) changed(key []byte) {
	sc := b.scan.Load()
	if sc == nil {
		return
	}
	if why := sc.halt.Load(); why != nil && why.key == string(key) {
		sc.halt.CompareAndSwap(why, nil)
	}
}
